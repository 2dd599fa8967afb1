# shellcheck shell=bash
# Runs the jobs and parts that .ci/run defines, and adds up their results. Results go to files, because background
# jobs run in subshells.

results=$(mktemp -d)
touch "$results"/{counts,summary,failures}
# While this is set, it is the reason why parts are skipped.
unable=
background=()

process_tree() {
  local child
  echo "$1"
  for child in $(pgrep -P "$1"); do process_tree "$child"; done
}

clean_up() {
  for pid in $(jobs -pr); do
    # The part in the foreground has no process group of its own.
    kill -- "-$pid" 2>/dev/null || process_tree "$pid" | xargs kill || true
  done
  rm -rf "$results"
}
trap clean_up EXIT

# Lists the files that differ from the commit or are untracked, each with a hash of its contents.
uncommitted_files() {
  local entry path hash
  git --no-optional-locks status --porcelain -z --no-renames --untracked-files=all |
    while IFS= read -rd '' entry; do
      path=${entry:3}
      hash=none
      if [[ -f $path ]]; then hash=$(git hash-object -- "$path"); fi
      echo "$path $hash"
    done | sort
}

# Edits from before the run are the developer's, and do not count against it.
uncommitted_files >"$results/uncommitted-before" 2>/dev/null || rm "$results/uncommitted-before"

# Fails if the run has created, changed or deleted a file that git does not ignore.
check_tree() {
  local changed
  changed=$(uncommitted_files | sort - "$results/uncommitted-before" | uniq -u | sed 's/ [^ ]*$//' | sort -u)
  if [[ -z $changed ]]; then return; fi

  echo "$changed"
  echo 'error: the run has changed the files above. Checks must write to a temporary or an ignored folder.'
  return 1
}

# record NAME TEXT PASSED FAILED SKIPPED
record() {
  echo "--- $1: $2" | tee -a "$results/summary"
  echo "$3 $4 $5" >>"$results/counts"
}

# part NAME COMMAND... counts as one check, or as many as the command reports in `N passed, N failed, N skipped`.
part() {
  local name=$1 output=$results/$1.log began=$SECONDS status=0 passed=0 failed=0 skipped=0 tally
  shift
  if [[ -n $unable ]]; then
    record "$name" "skipped, because $unable" 0 0 1
    return
  fi
  echo "--- $name: $*"
  local TIMEFORMAT='%0U + %0S'
  { time "$@" 2>&1 | tee "$output" || status=$?; } 2>"$results/$name.cpu"
  tally=$(grep -aE '^[0-9]+ passed, [0-9]+ failed, [0-9]+ skipped$' "$output" | tail -n 1 || true)
  if [[ -n $tally ]]; then
    read -r passed _ failed _ skipped _ <<<"$tally"
    # A part fails if it counts a failure or nothing at all, whatever its exit code.
    if ((status == 0 && (failed > 0 || passed + skipped == 0))); then status=1; fi
  elif ((status == 0)); then
    passed=1
  fi
  local verdict=ok
  if ((skipped > 0)); then verdict="skipped $skipped of $((passed + skipped))"; fi
  if ((status != 0)); then
    verdict="failed with exit code $status"
    ((failed > 0)) || failed=1
    describe_failure "$name" "$output" "$*" >>"$results/failures"
  fi
  record "$name" "$((SECONDS - began)) s (CPU $(($(tail -n 1 "$results/$name.cpu"))) s), $verdict" "$passed" "$failed" "$skipped"
}

# A log may be cut to its end, so the end repeats each failure: the lines that report it, and the part's last lines.
describe_failure() {
  local text
  text=$(sed $'s/\\x1b\\[[0-9;]*m//g' "$2" | cut -c 1-400)
  echo "--- failed: $1"
  grep -aE '^ *(FAIL|×|✗|not ok|[A-Za-z]*Error:|error)' <<<"$text" | sort -u | head -n 20 || true
  tail -n 12 <<<"$text"
  if [[ -n $TEST_SEED ]]; then echo "repeat the part: CI=1 TEST_SEED=$TEST_SEED $3"; fi
}

has_failed() {
  [[ -s $results/failures ]]
}

run_jobs() {
  for job in "$@"; do
    "job_$job"
    touch "$results/$job.done"
  done
}

# in_background NICENESS JOB... runs the jobs in order, in a process group that `clean_up` can end.
in_background() {
  echo "--- in the background, with the output at the end: ${*:2}"
  set -m
  (
    set +m
    if (($1 > $(nice))); then renice "$1" -p "$BASHPID" >/dev/null; fi
    run_jobs "${@:2}"
  ) </dev/null >"$results/background-${#background[@]}" 2>&1 &
  set +m
  background+=($!)
}

wait_for_background() {
  for i in "${!background[@]}"; do
    # `finish` reports a job that did not end normally.
    wait "${background[i]}" || true
    cat "$results/background-$i"
  done
}

# finish JOB... prints the totals, and fails unless these jobs have ended without a failure and left the tree as it was.
finish() {
  # No seed can repeat this part.
  local TEST_SEED='' unable=''
  [[ -e $results/uncommitted-before ]] || unable='git cannot read this folder'
  part clean-tree check_tree

  for job in "$@"; do
    [[ -e $results/$job.done ]] || record "$job" 'failed, because the job did not run to its end' 0 1 0
  done
  echo "--- all parts: $SECONDS s"
  cat "$results/summary" "$results/failures"
  awk '{ p += $1; f += $2; s += $3 } END { printf "%d passed, %d failed, %d skipped\n", p, f, s; exit (f > 0) }' "$results/counts"
}
