import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'

// The scenario `lease` imports this file, so it tests the code that readers copy.

test('the manual shows one-at-a-time.ts exactly', () => {
  const page = readFileSync(join(import.meta.dirname, '../../docs/replicate/url-clients.md'), 'utf8')
  const code = readFileSync(join(import.meta.dirname, 'manual/one-at-a-time.ts'), 'utf8')

  expect(page).toContain(`\`\`\`ts\n${code}\`\`\``)
})
