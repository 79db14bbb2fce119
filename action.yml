name: oncelog
description: Start a Kafka-compatible broker, or find out what your program does when something fails
inputs:
  try:
    description: What follows `oncelog try` on the command line. bash expands it, so never put text of others into it, such as a branch name or a title. The result is written into the job's summary. Without it, a broker starts on localhost:9092.
    default: ""
  dev:
    description: Flags of `oncelog dev` for the broker, such as --topic orders:3. Quotes group words; nothing is expanded.
    default: ""
  version:
    description: Release of oncelog, such as v1.2.3. By default, the newest.
    default: ""
runs:
  using: composite
  steps:
    - run: '"$GITHUB_ACTION_PATH/tools/action.sh"'
      shell: bash
      env:
        TRY: ${{ inputs.try }}
        DEV: ${{ inputs.dev }}
        VERSION: ${{ inputs.version }}
        GH_TOKEN: ${{ github.token }}
