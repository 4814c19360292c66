# Measures bash's prompt with a hook, by bash's own clock, and answers as `factorywager.addons.bench.worker` describes.
# Arguments: KEY WHO PROJECT GROUP GROUP GROUP PROGRAM WORD…
# The program prints the hook, which loads SECRET_0 in PROJECT.  The groups are those of `same`, `enter` and `leave`.
exec 3<&0 </dev/null 2>/dev/null
key=$1 who=$2 project=$3 groups=("${@:4:3}")
shift 6
eval "$("$@")"

prompt() {
  local command
  for command in "${PROMPT_COMMAND[@]}"; do eval "$command"; done
}
enter() { cd "$project" && prompt; }
leave() { cd / && prompt; }
same() { # ten prompts, because the clock counts microseconds
  local each
  for each in 0 1 2 3 4 5 6 7 8 9; do prompt; done
}

kinds=(same enter leave)
declare -A before=([same]=enter [enter]=leave [leave]=enter)
leave && enter && [[ -n $SECRET_0 ]] && leave && [[ -z $SECRET_0 ]] || exit 3

described=
for at in 0 1 2; do
  described+=", {\"key\": \"${key}_${kinds[at]}\", \"group\": \"${groups[at]}\", \"who\": \"$who\""
  described+=", \"measure\": null, \"secrets\": 1, \"unit\": \"ns\"}"
done
echo "{\"cases\": [${described#, }], \"absent\": []}"

while read -r wanted count <&3; do
  kind=${wanted##*_} samples=
  while ((count--)); do
    ${before[$kind]}
    began=${EPOCHREALTIME/[!0-9]/}
    $kind
    taken=$(((${EPOCHREALTIME/[!0-9]/} - began) * 1000))
    [[ $kind != same ]] || taken=$((taken / 10))
    samples+=", $taken"
  done
  echo "{\"samples\": [${samples#, }]}"
done
