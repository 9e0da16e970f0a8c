package main

import (
	"archive/tar"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
)

// Change these with requirements.txt.
const (
	zoneVersion = "2026f"
	caVersion   = "2026.10.19.post1"
	caCount     = 117
)

func TestImageHasPinnedZonesAndCAs(t *testing.T) {
	dir := t.TempDir()
	archive := filepath.Join(dir, "image.tar")
	said := run(t, "../../../scripts/lib/image", archive, "1.2.3", "amd64=main.go") // any file will do as the binary
	if want := "the image has time zones " + zoneVersion + " and CA certificates " + caVersion + "\n"; said != want {
		t.Errorf("scripts/lib/image says %q, want %q", said, want)
	}
	run(t, "tar", "-C", dir, "-xf", archive)
	files := readImage(t, dir)

	if got := strings.Count(files["etc/ssl/certs/ca-certificates.crt"], "BEGIN CERTIFICATE"); got != caCount {
		t.Errorf("the image has %d CAs, want %d", got, caCount)
	}
	for name, want := range map[string]string{
		"America/Vancouver": "2026-12-02T07:00:00Z", // an hour later in data before 2026
		"US/Pacific":        "2026-12-02T08:00:00Z", // a legacy name
	} {
		zone, err := time.LoadLocationFromTZData(name, []byte(files["usr/share/zoneinfo/"+name]))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if got := time.Date(2026, 12, 2, 0, 0, 0, 0, zone).UTC().Format(time.RFC3339); got != want {
			t.Errorf("in %s, 1 December ends at %s, want %s", name, got, want)
		}
	}
}

// "docker exec CONTAINER weir status" needs it. .ci/image checks the same in the image of scripts/lib/image.
func TestDockerfilePutsWeirOnThePath(t *testing.T) {
	dockerfile, err := os.ReadFile("../../../docs/deploy/Dockerfile")
	check(t, err)
	variable := regexp.MustCompile(`(?m)^ENV (PATH=(.*))$`).FindStringSubmatch(string(dockerfile))
	step := regexp.MustCompile(`(?m)^RUN (.*\bln -s .*)$`).FindStringSubmatch(string(dockerfile))
	if variable == nil || step == nil {
		t.Fatal("the Dockerfile sets no PATH, or makes no link")
	}
	if got := settings("").Env; !slices.Equal(got, variable[1:2]) {
		t.Errorf("scripts/lib/image sets %q, but the Dockerfile %q", got, variable[1])
	}
	root := t.TempDir()
	check(t, os.WriteFile(filepath.Join(root, "weir"), []byte("#!/bin/sh\necho found\n"), 0o755))
	run(t, "sh", "-c", strings.ReplaceAll(step[1], "/image", root))
	search := strings.ReplaceAll(":"+variable[2], ":", ":"+root)[1:]
	if said := run(t, "env", "PATH="+search, "weir"); said != "found\n" {
		t.Errorf("weir says %q", said)
	}
}

func TestBothImagesRunServeUnlessGivenArguments(t *testing.T) {
	const want = "ENTRYPOINT [\"/weir\"]\nCMD [\"serve\"]\n"
	dockerfile, err := os.ReadFile("../../../docs/deploy/Dockerfile")
	check(t, err)
	if !strings.HasSuffix(string(dockerfile), want) {
		t.Errorf("the Dockerfile does not end with\n%s", want)
	}
	config := settings("")
	if got := fmt.Sprintf("ENTRYPOINT %q\nCMD %q\n", config.Entrypoint, config.Cmd); got != want {
		t.Errorf("scripts/lib/image sets\n%s", got)
	}
}

func TestAnotherEntrypointGetsNoArguments(t *testing.T) {
	config := settings("/bin/sleep 1000")
	if got := slices.Concat(config.Entrypoint, config.Cmd); !slices.Equal(got, []string{"/bin/sleep", "1000"}) {
		t.Errorf("the image runs %q", got)
	}
}

// A node prefers the image's zones to those in its binary.
func TestPinnedZonesAreNoOlderThanThoseOfGo(t *testing.T) {
	root := strings.TrimSpace(run(t, "go", "env", "GOROOT"))
	script, _ := os.ReadFile(filepath.Join(root, "lib/time/update.bash"))
	match := regexp.MustCompile(`(?m)^DATA=(\w+)$`).FindSubmatch(script)
	if match == nil {
		t.Skip("this installation of Go does not name the version of its zones")
	}
	if embedded := string(match[1]); zoneVersion < embedded {
		t.Errorf("the image has time zones %s, but Go has %s; raise tzdata in requirements.txt", zoneVersion, embedded)
	}
}

// run returns the standard output of a command.
func run(t *testing.T, name string, args ...string) string {
	t.Helper()
	command := exec.Command(name, args...)
	command.Stderr = t.Output()
	out, err := command.Output()
	check(t, err)
	return string(out)
}

// readImage returns the files of the first image in a layout, by their path.
func readImage(t *testing.T, dir string) map[string]string {
	outer, err := layout.ImageIndexFromPath(dir)
	check(t, err)
	manifest, err := outer.IndexManifest()
	check(t, err)
	index, err := outer.ImageIndex(manifest.Manifests[0].Digest)
	check(t, err)
	manifest, err = index.IndexManifest()
	check(t, err)
	image, err := index.Image(manifest.Manifests[0].Digest)
	check(t, err)
	root := mutate.Extract(image)
	defer root.Close()

	files := map[string]string{}
	for entries := tar.NewReader(root); ; {
		header, err := entries.Next()
		if err == io.EOF {
			return files
		}
		check(t, err)
		content, err := io.ReadAll(entries)
		check(t, err)
		files[path.Clean(header.Name)] = string(content)
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
