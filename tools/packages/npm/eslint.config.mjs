import { defineConfig } from 'eslint/config'
import ts from 'typescript-eslint'

export default defineConfig({
  files: ['*.ts'],
  extends: [ts.configs.strictTypeChecked, ts.configs.stylisticTypeChecked],
  languageOptions: { parserOptions: { projectService: true } }
}, {
  files: ['*.mjs', 'tests/*.js', 'npm/*.{js,mjs}'], // npm is in ../runners
  extends: [ts.configs.recommended],
  rules: { '@typescript-eslint/no-require-imports': 'off' } // Jest runs CommonJS
})
