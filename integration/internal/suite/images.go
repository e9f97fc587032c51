package suite

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redlatch/redlatch/integration/servers"
)

// Images lists the server versions on which the tests run. The flags -short and -oldest-and-newest shorten the list.
var Images = []string{"redis:6.0", "redis:7.0", "redis:8.0", "valkey/valkey:8.1", "valkey/valkey:9.1"}

// OldestAndNewest contains the oldest and the newest server version. A test can omit the other versions if another test
// covers the differences between the versions.
var OldestAndNewest = []string{Images[0], Images[len(Images)-1]}

// OnEachImage runs the test once for every image, on separate servers. The runs are parallel, and other tests run at
// the same time. With -short, each test runs on only one image: half of the tests use the first image, and the other
// tests use the last image.
func OnEachImage(t *testing.T, test func(t *testing.T, g *servers.Group)) {
	t.Helper()
	OnImages(t, Images, test)
}

// OnImages is like OnEachImage, but runs the test only on the given images.
func OnImages(t *testing.T, images []string, test func(t *testing.T, g *servers.Group)) {
	t.Helper()
	NeedServers(t)
	t.Parallel()
	if testing.Short() {
		images = []string{images[len(t.Name())%2*(len(images)-1)]}
	}
	for _, image := range images {
		t.Run(ShortName(image), func(t *testing.T) {
			t.Parallel()
			test(t, Engine.Lease(t, image))
		})
	}
}

// OnNodes runs the test once for every image and number of nodes.
func OnNodes(t *testing.T, numbers []int, test func(t *testing.T, nodes []*servers.Server)) {
	t.Helper()
	OnNodesOf(t, Images, numbers, test)
}

// OnNodesOf is like OnNodes, but runs the test only on the given images.
func OnNodesOf(t *testing.T, images []string, numbers []int, test func(t *testing.T, nodes []*servers.Server)) {
	t.Helper()
	OnImages(t, images, func(t *testing.T, g *servers.Group) {
		for _, n := range numbers {
			t.Run(CaseName(n), func(t *testing.T) { test(t, g.Nodes(t, n)) })
		}
	})
}

// OnNodesSequentially is like OnNodes, but its tests do not run in parallel, because they count the goroutines of the
// whole program. The tests run on only one server version, because the version does not affect the number of
// goroutines.
func OnNodesSequentially(t *testing.T, numbers []int, test func(t *testing.T, nodes []*servers.Server)) {
	t.Helper()
	NeedServers(t)
	g := Engine.Lease(t, OldestAndNewest[1])
	for _, n := range numbers {
		t.Run(CaseName(n), func(t *testing.T) { test(t, g.Nodes(t, n)) })
	}
}

// ShortName returns the name of an image without the owner of the repository, such as "valkey:9.1".
func ShortName(image string) string { return image[strings.LastIndexByte(image, '/')+1:] }

// CaseName returns the name of a subtest on n nodes.
func CaseName(n int, what ...string) string {
	return strings.Join(append([]string{fmt.Sprintf("N=%d", n)}, what...), "/")
}

// These are the usual numbers of nodes for [OnNodes].
var (
	OneAndThree  = []int{1, 3}
	ThreeAndFive = []int{3, 5}
)
