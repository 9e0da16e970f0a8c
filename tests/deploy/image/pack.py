"""Packs a directory into a reproducible tar file, which the tar of BSD and macOS cannot do: pack.py DIRECTORY FILE."""

import sys
import tarfile


def without_origin(entry: tarfile.TarInfo) -> tarfile.TarInfo:
    entry.mtime = 0
    entry.uid = entry.gid = 0
    entry.uname = entry.gname = ""
    return entry


with tarfile.open(sys.argv[2], "w", format=tarfile.GNU_FORMAT) as archive:
    archive.add(sys.argv[1], ".", filter=without_origin)  # in the order of the names
