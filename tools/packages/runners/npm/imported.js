const runner = require('@jest/globals')
require('oncelog')
require('./cases')({ ...runner, before: runner.beforeAll, after: runner.afterAll })
