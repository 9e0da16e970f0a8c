package report

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
)

// WriteMarkdown writes the summary, and a table for each part.
func (r *Report) WriteMarkdown(w io.Writer) error {
	text := r.summary(r.parts())
	for _, part := range r.parts() {
		text += "\n## " + part + "\n\n" + r.table(part, "") + r.noise(part)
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

// table returns the rows or the section of a part. The stamp is a paragraph before the table, or "".
func (r *Report) table(part, stamp string) string {
	for _, s := range r.Sections {
		if s.Part == part {
			return s.opening() + s.image() + stamp + s.Text + r.peers(part)
		}
	}
	var b strings.Builder
	b.WriteString("| what | result | 95 % interval | figures |\n|---|---|---|---|\n")
	for _, row := range r.Rows {
		if row.Part != part {
			continue
		}
		result := "**" + row.withUnit(Figure(row.Value)) + "**"
		fmt.Fprintf(&b, "| %s | %s | %s | %s |\n", row.What, result, row.Interval, row.Note)
	}
	return stamp + b.String() + r.peers(part)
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

// peers returns a paragraph with the versions of a part's peers, or "".
func (r *Report) peers(part string) string {
	if len(r.Peers[part]) == 0 {
		return ""
	}
	return "\nMeasured against " + strings.Join(r.Peers[part], " and ") + ".\n"
}

// The lines around a block of a page. The first names a part, or the block of stamps.
const (
	blockBegins = "<!-- measured: "
	blockEnds   = "<!-- end -->"
	stampsName  = "run"
)

var blockPattern = regexp.MustCompile(`(?ms)^` + blockBegins + `([^\n]*) -->\n(.*?)^` + blockEnds + `$`)

// CheckBlocks returns an error if a block of a page has no end, or names something other than these parts.
func CheckBlocks(page string, parts []string) error {
	blocks := blockPattern.FindAllStringSubmatch(page, -1)
	if begun := strings.Count("\n"+page, "\n"+blockBegins); begun != len(blocks) {
		return fmt.Errorf("%d blocks begin, but %d end with %s", begun, len(blocks), blockEnds)
	}
	for _, block := range blocks {
		if name := block[1]; name != stampsName && !slices.Contains(parts, name) {
			return fmt.Errorf("a block names %q, which is no part", name)
		}
	}
	return nil
}

// Update returns a page with this report in the blocks of its parts. If the page has a block of stamps, these parts share
// one stamp there. Otherwise each table has its own. The page must pass [CheckBlocks].
func (r *Report) Update(page string) string {
	blocks := blockPattern.FindAllStringSubmatch(page, -1)
	stamps := slices.IndexFunc(blocks, func(block []string) bool { return block[1] == stampsName })
	var updated []string
	for _, block := range blocks {
		part := block[1]
		if !slices.Contains(r.parts(), part) {
			continue
		}
		text := r.table(part, "") + r.Noise[part].label(part)
		if stamps < 0 {
			text = r.table(part, r.Origin()+"\n\n") + r.noise(part)
		}
		page = replaceBlock(page, block, text)
		updated = append(updated, part)
	}
	if stamps < 0 || len(updated) == 0 {
		return page
	}
	return replaceBlock(page, blocks[stamps], r.restamp(blocks[stamps][2], updated))
}

// replaceBlock returns a page in which a match of blockPattern holds the text.
func replaceBlock(page string, block []string, text string) string {
	return strings.Replace(page, block[0], blockBegins+block[1]+" -->\n\n"+text+"\n"+blockEnds, 1)
}
