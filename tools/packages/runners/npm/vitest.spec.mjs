import * as runner from 'vitest'
import cases from './cases.js'

cases({ ...runner, before: runner.beforeAll, after: runner.afterAll })
