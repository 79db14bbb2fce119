name: toolchains
description: Install the versions of Go, Python, Java, Maven and Node.js that the project requires
runs:
  using: composite
  steps:
    - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
      with: {go-version: "1.27"}
    - uses: actions/setup-python@6d4fd22b20465ccc0f7354476588e8df7c9ca0e0 # v7.1.0
      with: {python-version: "3.15"}
    - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
      with: {node-version: "26"}
    - uses: actions/setup-java@d1374f8ac74474200d16ef8ecee22c7ae7a51880 # v6.3.0
      with: {java-version: "25", distribution: temurin}
    - name: Fetch Maven with the runner's own
      shell: bash
      env: {VERSION: 3.10.3}
      run: |
        mvn -q -B dependency:copy -Dartifact="org.apache.maven:apache-maven:$VERSION:tar.gz:bin" -DoutputDirectory="$RUNNER_TEMP"
        tar -xzf "$RUNNER_TEMP/apache-maven-$VERSION-bin.tar.gz" -C "$RUNNER_TEMP"
        echo "$RUNNER_TEMP/apache-maven-$VERSION/bin" >>"$GITHUB_PATH"
