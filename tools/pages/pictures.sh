#!/bin/bash
# pictures.sh: makes each file in docs/pictures anew. It runs the browser tests that take them, and copies their screenshots.
# Needs what run.sh needs. To add a picture, let one of these tests keep it in out/pages, and copy it once.
set -euo pipefail
cd "$(dirname "$0")/../.."
tests=(
  TestPagesAreReadable              # console-1440-*
  TestALostRecordLeavesAGhost       # demo, readme
  TestTheFirstWalk                  # first-demo, lost-answer
  TestEachLessonTurnsGreen          # lessons/*
  TestEverydayTasks                 # records
  TestTheLogShowsWhatAShareGroupDid # share-group
  TestATryIsReadable                # try
  TestARunOfATryIsShown             # try-show-doubled
)

screenshot() { # PICTURE: prints the path of the screenshot that it is a copy of
  case $1 in
  */lessons/*) echo "out/pages/lesson-${1#*-}" ;;
  */records.png) echo out/pages/records-1440-light.png ;;
  *) echo "out/pages/${1##*/}" ;;
  esac
}

pictures=(docs/pictures/*.png docs/pictures/lessons/*.png)
for picture in "${pictures[@]}"; do
  rm -f "$(screenshot "$picture")" # if no test takes it any more, the copy below fails
done
tools/pages/run.sh -run "^($(IFS='|' && echo "${tests[*]}"))\$" -small
for picture in "${pictures[@]}"; do
  cp "$(screenshot "$picture")" "$picture"
done
echo "pictures: made ${#pictures[@]} files in docs/pictures"
