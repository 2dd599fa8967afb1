import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'

// The scenarios import the files in `manual`, so they test the code that readers copy.

const folder = join(import.meta.dirname, 'manual')
const page = readFileSync(join(import.meta.dirname, '../../docs/replicate/libsql-libraries.md'), 'utf8')

test.each(readdirSync(folder))('the manual shows %s exactly', (name) => {
  const code = readFileSync(join(folder, name), 'utf8')

  expect(page).toContain(`\`\`\`ts\n${code}\`\`\``)
})
