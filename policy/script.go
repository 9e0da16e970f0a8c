package policy

import "strings"

// scriptEndings has the endings of the files that PHP, CGI and ASP.NET run, whatever follows their name in a path.

var scriptEndings = []string{".php", ".phtml", ".phar", ".cgi", ".fcgi", ".pl", ".py", ".aspx", ".ashx", ".asmx"}

// IsScript reports whether a segment of a path or route has the ending of a script, in any letter case.
func IsScript(segment string) bool {
	dot := strings.LastIndexByte(segment, '.')
	if dot < 0 {
		return false
	}
	for _, ending := range scriptEndings {
		if strings.EqualFold(segment[dot:], ending) {
			return true
		}
	}
	return false
}
