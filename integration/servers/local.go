package servers

import (
	"fmt"
	"runtime"

	"github.com/ory/dockertest/v3"
	dc "github.com/ory/dockertest/v3/docker"
)

// StartLocal starts a server for benchmarks from the given image, and returns when the server answers. The server uses
// the host network, so that Docker's proxy adds no delay. This requires a Docker engine that runs directly on this
// machine, and not in a virtual machine. [Engine.Close] removes the server.
func (e *Engine) StartLocal(image string) (*Server, error) {
	port, err := freePort()
	if err != nil {
		return nil, err
	}
	resource, err := e.launch(image, &dockertest.RunOptions{
		Cmd: []string{"--save", "", "--appendonly", "no", "--bind", "127.0.0.1", "--port", port},
	}, func(config *dc.HostConfig) { config.NetworkMode = "host" })
	if err != nil {
		return nil, err
	}
	s := &Server{engine: e, resource: resource, port: port}
	return s, s.await()
}

// Confine makes the server run only on the given cores, such as "0" or "0-1". If cores is "", the server can use all
// cores.
func (s *Server) Confine(cores string) error {
	if cores == "" {
		cores = fmt.Sprintf("0-%d", runtime.NumCPU()-1)
	}
	if err := s.engine.docker.Client.UpdateContainer(s.id(), dc.UpdateContainerOptions{CpusetCpus: cores}); err != nil {
		return fmt.Errorf("confining a server to cores: %w", err)
	}
	return nil
}
