#!/usr/bin/env bash
# A script written for release 5868e96. The first command that fails ends it.
: "${weir:?}" "${policy:?}"
export WEIR_TOKEN=t WEIR_URL=http://weir WEIR_VERSION=1 WEIR_NODES=a,b
item=(--route 'GET /items/:id' --param id=1 --account 1)

"$weir" status
"$weir" decide "${item[@]}" --peek
"$weir" decide "${item[@]}" --json | grep '"remaining":19,'
"$weir" policy check "$policy"

echo 'nonsense: 1' >>"$policy"
while "$weir" status; do sleep 0.2; done
("$weir" status 2>&1 || [ $? = 1 ]) | grep nonsense
