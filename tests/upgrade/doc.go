// Package upgrade checks that the files, nodes, clients and commands of earlier releases work with the current code.
package upgrade
