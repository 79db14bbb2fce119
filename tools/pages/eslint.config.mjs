// ESLint's rules for the JavaScript of the console and the playground. tools/lint.sh runs it in the root of the repository.
import js from '@eslint/js'
import globals from 'globals'

// These files have lines that are too long. Remove a file when you have shortened them, and add none.
const withLongLines = [
  'apply.js', 'exchanges.js', 'facts.js', 'failure.js', 'lessons.js', 'main.js', 'panels/cluster.js', 'panels/consumers.js',
  'panels/counts.js', 'panels/course.js', 'panels/faults.js', 'panels/finding.js', 'panels/groups.js',
  'panels/memory.js', 'panels/readers.js', 'panels/remembered.js', 'panels/saving.js',
  'panels/sending.js', 'panels/story.js', 'panels/top.js', 'panels/transactions.js',
  'reach.js', 'saved/network.js', 'store.js', 'view.js',
]

export default [
  js.configs.recommended,
  {
    languageOptions: { globals: globals.browser },
    rules: { 'max-len': ['error', 140], eqeqeq: 'error', 'no-var': 'error', 'prefer-const': ['error', { destructuring: 'all' }] },
  },
  { files: ['**/site/worker.js'], languageOptions: { globals: { ...globals.worker, Go: 'readonly' } } },
  { files: ['**/headless.mjs'], languageOptions: { globals: globals.nodeBuiltin } },
  { files: ['**/records/text.js'], rules: { 'no-control-regex': 'off' } }, // it makes control characters visible
  { files: withLongLines.map(name => `testkit/console/page/${name}`), rules: { 'max-len': 'off' } },
]
