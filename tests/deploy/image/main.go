// Image writes an OCI image layout without a container engine. Each argument names an architecture and a tar file
// with all files of its image. scripts/lib/image calls it.
//
//	image -name weir:1.0 -o layout amd64=amd64.tar arm64=arm64.tar
package main

import (
	"flag"
	"fmt"
	"log"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

func main() {
	name := flag.String("name", "", "the image's name and tag")
	output := flag.String("o", "", "the directory to write")
	entrypoint := flag.String("entrypoint", "", "a command to run instead of /weir serve, with spaces between its arguments")
	flag.Parse()
	log.SetFlags(0)
	if *name == "" || *output == "" || flag.NArg() == 0 {
		log.Fatal("usage: image -name NAME:TAG -o DIRECTORY ARCH=FILE.tar...")
	}
	if err := write(*output, *name, settings(*entrypoint), flag.Args()); err != nil {
		log.Fatal(err)
	}
}

// settings returns what the Dockerfile sets. As in Docker, another entrypoint also removes the default arguments.
func settings(entrypoint string) v1.Config {
	config := v1.Config{
		Entrypoint:   []string{"/weir"},
		Cmd:          []string{"serve"},
		Env:          []string{"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"},
		User:         "65532:65532",
		ExposedPorts: map[string]struct{}{"8080/tcp": {}, "8081/tcp": {}, "7946/tcp": {}, "7946/udp": {}, "7947/tcp": {}},
	}
	if entrypoint != "" {
		config.Entrypoint = strings.Fields(entrypoint)
		config.Cmd = nil
	}
	return config
}

// write writes one index with an image for each argument.
func write(dir, name string, config v1.Config, args []string) error {
	var index v1.ImageIndex = empty.Index
	for _, arg := range args {
		arch, file, _ := strings.Cut(arg, "=")
		image, err := build(arch, file, config)
		if err != nil {
			return fmt.Errorf("%s: %w", arg, err)
		}
		platform := &v1.Platform{OS: "linux", Architecture: arch}
		index = mutate.AppendManifests(index, mutate.IndexAddendum{Add: image, Descriptor: v1.Descriptor{Platform: platform}})
	}
	path, err := layout.Write(dir, empty.Index)
	if err != nil {
		return err
	}
	return path.AppendIndex(index, layout.WithAnnotations(map[string]string{
		"io.containerd.image.name":          name,
		"org.opencontainers.image.ref.name": name[strings.LastIndex(name, ":")+1:],
	}))
}

// build returns an image of one layer. It has no timestamps, so equal files give an equal digest.
func build(arch, file string, config v1.Config) (v1.Image, error) {
	layer, err := tarball.LayerFromFile(file, tarball.WithMediaType(types.OCILayer), tarball.WithCompressedCaching)
	if err != nil {
		return nil, err
	}
	base := mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON)
	base, err = mutate.ConfigFile(base, &v1.ConfigFile{OS: "linux", Architecture: arch, Config: config, RootFS: v1.RootFS{Type: "layers"}})
	if err != nil {
		return nil, err
	}
	return mutate.AppendLayers(base, layer)
}
