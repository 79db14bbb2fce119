export default { test: { setupFiles: ['./starts.mjs'] } }
