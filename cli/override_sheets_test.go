package cli

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"golang.org/x/text/encoding/charmap"
)

func find(pattern, text string) string { return regexp.MustCompile(pattern).FindString(text) }

func TestImportOfAnExportSkipsEndedRows(t *testing.T) {
	t.Parallel()
	c := startWithCustomers(t)
	c.importCSV("params.org,flags,until\na,PRO,2026-01-02\nb,PRO,\nc,PRO,2026-01-03\nd,PRO,2026-01-09", "")
	export := c.run("override list --csv")[2:]
	c.run("override remove --param org=b")
	c.Clock.Advance(72 * time.Hour)
	same(t, "import", c.importCSV(export, ""), "0 Overrides added: 1, changed: 0, unchanged: 1\n"+inMemory+"Skipped 2 rows whose end has passed\n")
	same(t, "JSON", find(`"ended":\d+`, c.importCSV(export, "--json")), `"ended":2`)
}

func TestExportKeepsNamesAsText(t *testing.T) {
	t.Parallel()
	c := startWithCustomers(t)
	for _, org := range []string{"x;=1+1;", "a\u202eb", `b\u001b`, "Müller", "MAR-1", "true", "$5", "Summe", "ünd"} {
		c.run("override set --flag PRO --by anna --name jan-2027 --param", "org="+org)
	}
	firstCells := func(export string) (cells []string) {
		for line := range strings.Lines(export) {
			cells = append(cells, strings.Join(strings.Split(line, ",")[:2], ","))
		}
		return cells
	}
	plain, safe := c.run("override list --csv")[2:], c.run("override list --spreadsheet")[2:]
	same(t, "for scripts", strings.ReplaceAll(fmt.Sprint(firstCells(plain)), ",jan-2027", ""),
		`[params.org,name $5 MAR-1 Müller Summe a\u202eb b\u005cu001b true x;'=1+1; ünd]`)
	same(t, "for spreadsheets", strings.ReplaceAll(fmt.Sprint(firstCells(safe)), ",'jan-2027", ""),
		"[\ufeff"+`params.org,name '$5 'MAR-1 Müller 'Summe 'a\u202eb 'b\u005cu001b 'true 'x;'=1+1; ünd]`)

	const unchanged = "0 Overrides added: 0, changed: 0, unchanged: 9\n" + inMemory
	same(t, "import", c.importCSV(plain, ""), unchanged)
	same(t, "import of the safe file", c.importCSV(safe, ""), unchanged)
	misread, _ := charmap.Windows1252.NewDecoder().String(plain)
	const refusal = "weir: FILE: line %d: params.org: %q looks like UTF-8 that a spreadsheet has misread; " +
		"export with --spreadsheet, or put ' before it if it is right\n"
	same(t, "opened as Windows-1252, and saved as UTF-8", c.importCSV("\ufeff"+misread, ""),
		"2 "+fmt.Sprintf(refusal, 4, "MÃ¼ller")+fmt.Sprintf(refusal, 10, "Ã¼nd"))
	c.importCSV("params.org,flags\n'MÃ¼ller,PRO", "")
	same(t, "a name that only looks misread", find(`'M.*?,`, c.run("override list --spreadsheet --param org=MÃ¼ller")), "'MÃ¼ller,")
	same(t, "rewritten names", linesWith(c.importCSV("params.org,name,flags\n1-Mar,Jan-27,PRO\nTRUE,,PRO\n$5.00,,PRO", "--dry-run"), "spreadsheet"),
		`A spreadsheet may have rewritten 4 names, such as "1-Mar" in line 2. A changed name adds an override beside the old one. Export with --spreadsheet to avoid that`+"\n")
}

func TestImportReadsTheExportOfAnotherProgram(t *testing.T) {
	t.Parallel()
	c := startWithCustomers(t)
	const file = "Customer ID;Plan;MRR;name;Ends\nacme;PRO;1.200,50;Acme Inc.;04/02/2027\nglobex;PRO;9;Globex;15/01/2027\ninitech;PRO;0;;04.01.27\n"
	run := func(flags ...string) string {
		path := writeTemp(t, file)
		return strings.ReplaceAll(c.run("override import", append(flags, path)...), path, "FILE")
	}
	columns := []string{"--column", "customer id=params.org", "--column", "Plan=flags", "--column", "Ends=until"}
	same(t, "a further column", run(columns...), `2 weir: FILE: line 1: unknown column "MRR"; use account, params.NAME, name, flags, limits.BUCKET, `+
		"extra.BUCKET, billing_day, zone, until, for or reason; or see --column and --ignore-column\n")
	same(t, "a misspelt name", run("--column", "Customer ID=account", "--column", "Plam=flags", "--ignore-other-columns"),
		`2 weir: FILE: line 1: --column names "Plam", but the header has no such column`+"\n")
	same(t, "ignored by name", run(append(columns, "--ignore-column", "MRR", "--ignore-column", "name")...), "0 Overrides added: 3, changed: 0, unchanged: 0\n"+inMemory)
	same(t, "all others ignored", run(append(columns, "--ignore-other-columns")...), "0 Overrides added: 0, changed: 0, unchanged: 3\n"+inMemory)
	for org, until := range map[string]string{"acme": "2027-02-04", "globex": "2027-01-15", "initech": "2027-01-04"} {
		same(t, org, find(`2027-\S+ \S+`, c.run("override list --param org="+org)), until+" 00:00")
	}
	same(t, "a duration", c.importCSV("params.org,flags,for\nacme,PRO,14d", ""), "0 Overrides added: 0, changed: 1, unchanged: 0\n"+inMemory+
		"The column for, first in line 2, counts from each import, so a regular import never lets such an override end. Use until instead\n")
}

func TestImportNamesAllBadRows(t *testing.T) {
	t.Parallel()
	c := startWithCustomers(t)
	run := func(text string) string {
		path := writeTemp(t, text)
		return strings.ReplaceAll(c.run("override import", path), path, "FILE")
	}
	same(t, "bad rows", run("account;limits.user;billing_day\na;1;40\ngood;1\n1.001;1\nb;many\nc\nSumme;2;\n"), `2 weir: FILE: line 2: billing_day: 40 is not between 1 and 31
weir: FILE: line 4: account: "1.001" looks like an ID that a spreadsheet has rewritten; format the column as text and enter the IDs again, or write '1.001 if that is the ID
weir: FILE: line 5: limits.user: "many" is not a whole number of 0 or more; write all its digits, as in 10000
weir: FILE: line 6: the override changes nothing; give flags, limits, extra, a billing day or a zone
weir: FILE: line 7: "Summe" looks like a row of sums; delete the row, or write 'Summe if that is the name
`)
	same(t, "in French", run("account,limits.user\na,1\nTotal général,1"),
		`2 weir: FILE: line 3: "Total général" looks like a row of sums; delete the row, or write 'Total général if that is the name`+"\n")
	many := run("account,limits.user\n" + strings.Repeat("a,many\n", 100))
	same(t, "lines", fmt.Sprint(strings.Count(many, "\n")), "21")
	same(t, "the last line", find(`.*\n$`, many), "weir: these are 20 bad rows, and there may be more\n")
	same(t, "list", c.run("override list"), "0 There are no overrides\n")
}

func TestUntilIsTheFirstInstantOfADayWithoutMidnight(t *testing.T) {
	t.Parallel()
	output := startWithCustomers(t).run("override set --param org=acme --flag PRO --zone America/Santiago --until 2027-09-05 --json")
	same(t, "the end", find(`"until":"[^"]*"`, output), `"until":"2027-09-05T04:00:00Z"`)
}

func TestImportWarnsOfDoubtfulIDsAndKeepsThem(t *testing.T) {
	t.Parallel()
	c := startWithCustomers(t)
	const (
		added     = "0 Overrides added: 1, changed: 0, unchanged: 0\n" + inMemory
		rewritten = "A spreadsheet may have rewritten 1 name, such as %q in line 2. A changed name adds an override beside the old one. " +
			"Export with --spreadsheet to avoid that\n"
		sums = "The last row, %q in line 2, looks like a row of sums, but counts as a customer. If it is none, delete the row and any override that it has set\n"
	)
	for warning, ids := range map[string][]string{
		rewritten: {"12 345", "12\u00a0346", "1\u202f234\u202f567", "1'001", "1’002", "1'003.00", "1,00,001", "M\ufffdller"},
		sums:      {"Total (2 rows)", "Total: 2", "Grand Total (2)", "Summe 2 Kunden", "(2 rows)"},
		"":        {"12345", "12 34", "O'Neil", "l’école", "Müller", "Ні", "total-7", "Totally 2", "sum41"},
	} {
		for _, id := range ids {
			want := added
			if warning != "" {
				want += fmt.Sprintf(warning, id)
			}
			same(t, id, c.importCSV("params.org,flags\n\""+id+"\",PRO", ""), want)
			same(t, id+" is stored", find(`PRO`, c.run("override list --param", "org="+id)), "PRO")
		}
	}
	same(t, "not the last row", linesWith(c.importCSV("params.org,flags\nTotal 7,PRO\nacme,PRO", ""), "sums"), "")
	same(t, "a row of an export", linesWith(c.importCSV(c.run("override list --csv --param", "org=Total 7")[2:], ""), "sums"), "")
}

func TestListsMarkAnUnverifiedAuthor(t *testing.T) {
	t.Parallel()
	c := startWithCustomers(t)
	c.run("override set --param org=acme --flag PRO --by anna")
	for command, want := range map[string]string{
		"override list":               "anna (unverified)",
		"why --param org=acme":        "anna (unverified)",
		"override list --spreadsheet": "anna (unverified)",
		"override list --csv":         "anna",
	} {
		same(t, command, find(`anna( \(unverified\))?`, c.run(command)), want)
	}
}
