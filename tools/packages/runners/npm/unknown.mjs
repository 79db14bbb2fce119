// Like Jasmine or Jest 29, this runner has global hooks, but does not show the end of a test's body.
globalThis.afterEach = () => {}
