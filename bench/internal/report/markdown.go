package report

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"
)

// WriteMarkdown writes the summary, and a table for each part.
func (r *Report) WriteMarkdown(w io.Writer) error {
	text := ""
	if !r.onlySections() {
		text = r.summary()
	}
	for _, part := range r.parts() {
		text += "\n## " + part + "\n\n" + r.table([]string{part})
	}
	_, err := io.WriteString(w, text)
	return err
}

// parts returns the parts that have rows or a section.
func (r *Report) parts() (names []string) {
	for _, row := range r.Rows {
		names = append(names, row.Part)
	}
	for _, s := range r.Sections {
		names = append(names, s.Part)
	}
	return slices.Compact(names)
}

// Has reports whether all these parts were measured.
func (r *Report) Has(parts ...string) bool {
	measured := r.parts()
	return !slices.ContainsFunc(parts, func(part string) bool { return !slices.Contains(measured, part) })
}

// onlySections reports whether a summary would describe nothing. Sections name their own origin.
func (r *Report) onlySections() bool { return len(r.Rows) == 0 && len(r.Sections) > 0 }

func (r *Report) origin() string {
	return fmt.Sprintf("`%s`, %s, %s.", r.Command, r.Date.Format(time.DateOnly), r.Machine)
}

// summary says how the figures were made, and whether they were verified.
func (r *Report) summary() string {
	text := r.origin() + " It took " + r.Took + ".\n"
	if wrong := r.Unverified(); len(wrong) > 0 {
		return text + "\nNot verified:\n\n- " + strings.Join(wrong, "\n- ") + "\n"
	}
	return text + fmt.Sprintf("All %d runs were verified: every call answered, and none refused or admitted against its limit.\n", len(r.Runs))
}

// table returns the rows of the parts, or the section of a single part.
func (r *Report) table(parts []string) string {
	for _, s := range r.Sections {
		if slices.Equal(parts, []string{s.Part}) {
			return s.opening() + s.image() + r.origin() + "\n\n" + s.Text + r.peers(parts) + r.noise(parts)
		}
	}
	var b strings.Builder
	b.WriteString("| what | result | 95 % interval | figures |\n|---|---|---|---|\n")
	for _, part := range parts {
		for _, row := range r.Rows {
			if row.Part != part {
				continue
			}
			result := "**" + row.withUnit(Figure(row.Value)) + "**"
			fmt.Fprintf(&b, "| %s | %s | %s | %s |\n", row.What, result, row.Interval, row.Note)
		}
	}
	return b.String() + r.peers(parts) + r.noise(parts)
}

// opening returns the section's findings as a paragraph, or "".
func (s Section) opening() string {
	if s.Findings == "" {
		return ""
	}
	return s.Findings + "\n"
}

// Fold returns a table that a page shows only after a click on its title.
func Fold(title, table string) string {
	return "<details markdown>\n<summary>" + title + "</summary>\n\n" + table + "\n</details>\n"
}

// image returns a paragraph with the section's chart, or "".
func (s Section) image() string {
	if s.Chart == "" {
		return ""
	}
	return fmt.Sprintf("![Chart of the table below](%s.svg)\n\n", s.Part)
}

// peers returns a paragraph with the versions of the parts' peers, or "".
func (r *Report) peers(parts []string) string {
	var versions []string
	for _, part := range parts {
		versions = append(versions, r.Peers[part]...)
	}
	if len(versions) == 0 {
		return ""
	}
	return "\nMeasured against " + strings.Join(versions, " and ") + ".\n"
}

// The lines around a block of a page. The first names parts, or the summary.
const (
	blockBegins = "<!-- measured: "
	blockEnds   = "<!-- end -->"
	summaryName = "run"
)

var blockPattern = regexp.MustCompile(`(?ms)^` + blockBegins + `([^\n]*) -->\n(.*?)^` + blockEnds + `$`)

// block returns the names and the content of a match of blockPattern.
func block(text string) (names []string, content string) {
	match := blockPattern.FindStringSubmatch(text)
	return strings.Split(strings.ReplaceAll(match[1], " ", ""), ","), match[2]
}

// CheckBlocks returns an error if a block of a page has no end, or names something other than these parts.
func CheckBlocks(page string, parts []string) error {
	blocks := blockPattern.FindAllString(page, -1)
	if begun := strings.Count("\n"+page, "\n"+blockBegins); begun != len(blocks) {
		return fmt.Errorf("%d blocks begin, but %d end with %s", begun, len(blocks), blockEnds)
	}
	for _, text := range blocks {
		names, _ := block(text)
		for _, name := range names {
			if !slices.Contains(parts, name) && !isSummary(names) {
				return fmt.Errorf("a block names %q, which is no part", name)
			}
		}
	}
	return nil
}

func isSummary(names []string) bool { return slices.Equal(names, []string{summaryName}) }

// stamp returns the paragraph by which a table of a partial report shows that it is not of the page's whole run.
func (r *Report) stamp(parts []string) string {
	isSection := slices.ContainsFunc(r.Sections, func(s Section) bool { return slices.Equal(parts, []string{s.Part}) })
	if !r.Partial || isSection { // a section has its origin anyway
		return ""
	}
	return r.summary() + "\n"
}

// Update returns a page with this report in its blocks. A block stays as it is unless all its parts have
// rows. If that leaves other figures in the page, the summary says so. A partial report keeps the summary, and stamps
// its own tables instead. The page must pass [CheckBlocks].
func (r *Report) Update(page string) string {
	summary := r.summary()
	if slices.ContainsFunc(blockPattern.FindAllString(page, -1), func(text string) bool {
		names, content := block(text)
		return !isSummary(names) && !r.Has(names...) && strings.TrimSpace(content) != ""
	}) {
		summary += "\nTables that this command does not measure in full are from other runs.\n"
	}
	return blockPattern.ReplaceAllStringFunc(page, func(text string) string {
		first, _, _ := strings.Cut(text, "\n")
		switch names, _ := block(text); {
		case isSummary(names):
			if r.Partial {
				return text
			}
			return first + "\n\n" + summary + "\n" + blockEnds
		case r.Has(names...):
			return first + "\n\n" + r.stamp(names) + r.table(names) + "\n" + blockEnds
		}
		return text
	})
}
