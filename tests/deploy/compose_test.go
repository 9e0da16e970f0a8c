// Package deploy checks the files of this folder for what would be refused, or not
// found, where they are used.
package deploy

import (
	"strings"
	"testing"

	"github.com/compose-spec/compose-go/v2/cli"
)

// Compose accepts its file, but not without the tag of the image and the owner of the secrets.
func TestCompose(t *testing.T) {
	load := func(env ...string) (services int, err error) {
		options, err := cli.NewProjectOptions([]string{"compose.yaml"}, cli.WithEnv(env))
		if err != nil {
			return 0, err
		}
		project, err := options.LoadProject(t.Context())
		if err != nil {
			return 0, err
		}
		if builders := project.ServicesWithBuild(); len(builders) != 1 {
			t.Errorf("%v build the image, want one service", builders)
		}
		return len(project.Services), nil
	}
	if n, err := load("VERSION=v1", "WEIR_USER=1000:1000"); n != 4 || err != nil {
		t.Errorf("%d services, want 4: %v", n, err)
	}
	for missing, other := range map[string]string{"WEIR_USER": "VERSION=v1", "VERSION": "WEIR_USER=1000:1000"} {
		if _, err := load(other); err == nil || !strings.Contains(err.Error(), missing) {
			t.Errorf("without %s: %v", missing, err)
		}
	}
}
