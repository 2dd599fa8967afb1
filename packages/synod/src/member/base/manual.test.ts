import { globSync, readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { expect, test } from 'vitest'

// The library's members share this code with the server, so a text must take flags and pages from the member's options.

test("only the default manual names the server's flags and pages, and nothing names replicate()", () => {
  const sources = globSync(join(import.meta.dirname, '../**/*.ts')).filter((file) => !file.endsWith('.test.ts'))

  const naming = sources.filter((file) => {
    const code = readFileSync(file, 'utf8').replaceAll(/\/\*[^]*?\*\/|^ *\/\/.*/gm, '')
    return /--[a-z]+-[a-z]|docs\/|replicate\(\)/.test(code)
  })

  expect(naming.map((file) => basename(file))).toEqual(['manual.ts'])
})
