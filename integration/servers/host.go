package servers

import (
	"archive/tar"
	"bytes"
	"context"
	"os"
	"path/filepath"

	"github.com/moby/moby/api/pkg/stdcopy"
	"github.com/moby/moby/client"
)

// Arch returns the processor architecture of the containers, as a value of GOARCH.
func (e *Engine) Arch() (string, error) {
	version, err := e.docker.ServerVersion(context.Background(), client.ServerVersionOptions{})
	return version.Arch, advise(err)
}

// Install copies a program to /bin in the server's container, so that Run can start it there.
func (s *Server) Install(file string) error {
	program, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	if err := w.WriteHeader(&tar.Header{Name: filepath.Base(file), Mode: 0o755, Size: int64(len(program))}); err != nil {
		return err
	}
	w.Write(program) // a write to memory does not fail
	if err := w.Close(); err != nil {
		return err
	}
	_, err = s.engine.docker.CopyToContainer(context.Background(), s.id(), client.CopyToContainerOptions{Content: &archive, DestinationPath: "/bin"})
	return advise(err)
}

// Run runs a shell script in the server's container. It returns the output and the exit status.
func (s *Server) Run(script string) (output string, status int, err error) {
	ctx, docker := context.Background(), s.engine.docker
	exec, err := docker.ExecCreate(ctx, s.id(), client.ExecCreateOptions{Cmd: []string{"sh", "-c", script}, AttachStdout: true, AttachStderr: true})
	if err != nil {
		return "", -1, advise(err)
	}
	stream, err := docker.ExecAttach(ctx, exec.ID, client.ExecAttachOptions{})
	if err != nil {
		return "", -1, err
	}
	defer stream.Close()
	var out bytes.Buffer
	if _, err := stdcopy.StdCopy(&out, &out, stream.Reader); err != nil {
		return out.String(), -1, err
	}
	result, err := docker.ExecInspect(ctx, exec.ID, client.ExecInspectOptions{})
	if err != nil {
		return out.String(), -1, advise(err)
	}
	return out.String(), result.ExitCode, nil
}
