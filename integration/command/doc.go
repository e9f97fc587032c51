// Package command tests the installed redlatch command on real servers, mostly with the scripts in testdata. It also
// tests the guides that use the command: its quick start, the Kubernetes manifests, and the move to other servers.
package command
