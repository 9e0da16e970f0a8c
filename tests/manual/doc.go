// Package manual checks the pages of the manual against the program: their examples, links, metrics, alerts and log lines.
package manual
