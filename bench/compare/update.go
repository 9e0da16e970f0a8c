package main

import (
	"fmt"
	"os"
	"path/filepath"

	"weir/bench/internal/report"
)

// The files that --update rewrites.
const (
	resultsPage  = "bench/RESULTS.md"
	resultsChart = "bench/results.svg"
	failoverPage = "bench/FAILOVER.md"
	readmePage   = "README.md"
)

var pages = []string{resultsPage, "bench/METHOD.md", "bench/FLOODS.md", failoverPage}

// readResults returns a page of results, if its blocks are valid.
func readResults(name string) (string, error) {
	page, err := os.ReadFile(name)
	if err != nil {
		return "", err
	}
	if err := report.CheckBlocks(string(page), namesOf(pageParts())); err != nil {
		return "", fmt.Errorf("%s: %w", name, err)
	}
	return string(page), nil
}

// updateResults writes a report into the pages of results and the README. It draws the chart if all its parts have run.
func updateResults(r *report.Report) error {
	for _, name := range pages {
		page, err := readResults(name)
		if err != nil {
			return err
		}
		if err := os.WriteFile(name, []byte(withOverview(r.Update(page))), 0o644); err != nil {
			return err
		}
	}
	if err := updateReadme(); err != nil {
		return err
	}
	if err := writeSectionCharts(r, filepath.Dir(resultsPage)); err != nil {
		return err
	}
	return nil
}

// updateReadme copies the figures of the pages of results into the README.
func updateReadme() error {
	results, err := readResults(resultsPage)
	if err != nil {
		return err
	}
	failovers, err := readResults(failoverPage)
	if err != nil {
		return err
	}
	readme, err := os.ReadFile(readmePage)
	if err != nil {
		return err
	}
	return os.WriteFile(readmePage, []byte(withFigures(string(readme), results, failovers)), 0o644)
}

// writeSectionCharts writes the chart of each section to a file with the name of its part.
func writeSectionCharts(r *report.Report, directory string) error {
	for _, s := range r.Sections {
		if s.Chart == "" {
			continue
		}
		if err := os.WriteFile(filepath.Join(directory, s.Part+".svg"), []byte(s.Chart), 0o644); err != nil {
			return err
		}
	}
	return nil
}
