// Package guides checks the documentation. Its links, names and copies of code must match the repository, and its recipes,
// ACL rules, listings of commands and table of deployments must hold on real servers.
package guides
