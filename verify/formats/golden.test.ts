import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { allFormats } from './all-formats.ts'
import type { Format } from './format.ts'
import { GoldenFiles, hexDump, plain } from './golden-file.ts'

// Goal: the bytes of a format never change within a version, and every version that was recorded can still be read.

const root = join(import.meta.dirname, 'golden')
const needsVersion = 'a format change needs a new version: see "Change a format" in docs/contribute/formats.md'

describe.each(allFormats)('$name', (format) => {
  const files = new GoldenFiles(root, format.name)
  if (process.env['UPDATE'] !== undefined) files.record(format)
  const current = files.read(format.version)

  test('has golden bytes for each sample of its version', () => {
    const record = `record version ${format.version} with UPDATE=1 npx vitest run verify/formats/golden`
    expect(files.versions.at(-1), record).toBe(format.version)

    const names = format.samples.map(({ name }) => name)
    expect(names.toSorted(), format.isExtensible === true ? record : needsVersion).toEqual(
      [...current.keys()].toSorted(),
    )
  })

  test.each(format.samples.filter(({ name }) => current.has(name)))('$name has its golden bytes', (sample) => {
    const { bytes = new Uint8Array(0), value } = current.get(sample.name) ?? {}

    expect(hexDump(sample.encode(format.version)), needsVersion).toBe(hexDump(bytes))
    expect(plain(sample.value), needsVersion).toEqual(value)
    if (sample.decode !== undefined) expect(plain(sample.decode(bytes, format.version))).toEqual(value)
  })

  test.each(files.versions.filter((version) => version < format.version))('still supports version %i', (version) => {
    for (const [name, { bytes, value }] of files.read(version)) {
      const sample = format.samples.find((each) => each.name === name)
      expect(sample, `the sample "${name}" is needed to read version ${version}`).toBeDefined()
      // The decoder may add the default values of later fields.
      if (sample?.decode !== undefined)
        expect({ [name]: plain(sample.decode(bytes, version)) }).toMatchObject({ [name]: value })
      if (sample?.isMessage === true) expect(hexDump(sample.encode(version)), name).toBe(hexDump(bytes))
    }
  })
})

test('every folder of golden files belongs to one format', () => {
  expect(readdirSync(root).toSorted()).toEqual(allFormats.map(({ name }) => name).toSorted())
})

test('recording adds versions, and never changes one', () => {
  const folder = mkdtempSync(join(tmpdir(), 'synod-golden-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const files = new GoldenFiles(folder, 'example')
  const example = (version: number, byte: number, ...names: string[]): Format => ({
    name: 'example',
    version,
    samples: names.map((name) => ({ name, value: byte, encode: () => Uint8Array.of(byte) })),
  })
  const recorded = (version: number): string[] =>
    [...files.read(version)].map(([name, { bytes }]) => `${name}=${bytes.join()}`)

  files.record(example(1, 7, 'a'))
  files.record(example(1, 8, 'a', 'b'))
  files.record(example(2, 8, 'a'))
  files.record({ ...example(2, 9, 'a', 'b'), isExtensible: true })

  expect([recorded(1), recorded(2)]).toEqual([['a=7'], ['a=8', 'b=9']])
})
