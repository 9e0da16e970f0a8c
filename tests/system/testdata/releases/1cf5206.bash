#!/usr/bin/env bash
# A script written for release 1cf5206. The first command that fails ends it.
: "${weir:?}" "${policy:?}"
item=(--route 'GET /items/:id' --param id=1 --account 1)
exits() { ("${@:2}" 2>&1 && exit 99) || [ $? = "$1" ]; }

"$weir" ready
"$weir" status
"$weir" decide "${item[@]}"
"$weir" decide "${item[@]}" --action charge --json | grep '"remaining":18,'
"$weir" decide "${item[@]}" --action refund --json | grep '"remaining":19,'
"$weir" decide "${item[@]}" --action reset --json | grep '"remaining":20,'

"$weir" block --account 1 --for 1h --reason spam
exits 1 "$weir" decide "${item[@]}"
exits 1 "$weir" why --account 1 | grep spam
"$weir" top
"$weir" unblock --account 1
"$weir" decide "${item[@]}" --action peek
exits 2 "$weir" forget gone | grep 'no failed member'

"$weir" reload
echo 'nonsense: 1' >>"$policy"
exits 2 "$weir" reload | grep nonsense
exits 1 "$weir" status | grep nonsense
