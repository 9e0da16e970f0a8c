package repo

import (
	"regexp"
	"strings"
	"testing"

	"weir/tests/kit/nodetest"
)

// macOS has bash 3.2 and the tools of BSD. CI has neither, so this test looks for the usual mistakes.
func TestScriptsForUsersNeedNeitherBash4NorGNU(t *testing.T) {
	const scripts = "build cluster demo each-module install lib/find-python lib/go-env.sh lib/image lib/js-env lib/pack-chart " +
		"lib/pack-clients package python-env race release site test version"
	unportable := regexp.MustCompile(strings.Join([]string{
		`(declare|local) -[Agn]`, `\b(mapfile|readarray|coproc)\b`, `wait -[np]`, `\$\{\w+(,|\^|@|\[-)`, `&>>|\|&|;&`, `\[ -v `,
		`\b(cp|mv|rm|sort) (.* )?--\w`, `sed -i`, `install -D`, `tar .*--(sort|mtime)`, `xargs -d`, `date -d`, `stat -c`, `grep -\w*P`,
	}, "|"))
	for script := range strings.FieldsSeq(scripts) {
		for _, found := range unportable.FindAllString(nodetest.ReadFile(t, "../../scripts/"+script), -1) {
			t.Errorf("scripts/%s uses %q, which macOS lacks", script, found)
		}
	}
}
