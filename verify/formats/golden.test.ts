import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { allFormats } from './all-formats.ts'
import type { Format } from './format.ts'
import { GoldenFiles, hexDump, plain } from './golden-file.ts'

// Goal: the bytes of a format never change within a version, and every version that was recorded can still be read.
// Method: compare each sample of a format with its golden file, which holds the recorded bytes and the value as plain
// data. UPDATE=1 records what is missing.

const root = join(import.meta.dirname, 'golden')
const needsVersion = 'a format change needs a new version: see "Change a format" in docs/contribute/formats.md'

describe.each(allFormats)('$name', (format) => {
  const files = new GoldenFiles(root, format.name)
  if (process.env['UPDATE'] !== undefined) files.record(format)
  const current = files.read(format.version)

  test('has golden bytes for each sample of its version', () => {
    const needsRecording = `record version ${format.version} with UPDATE=1 npx vitest run verify/formats/golden`
    expect(files.versions.at(-1), needsRecording).toBe(format.version)

    // Only an extensible format may gain samples without a new version.
    const advice = format.isExtensible === true ? needsRecording : needsVersion
    const names = format.samples.map(({ name }) => name)
    expect(names.toSorted(), advice).toEqual([...current.keys()].toSorted())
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

      // The decoder may add the default values of later fields. The wrapper puts the sample's name into a failure.
      if (sample?.decode !== undefined)
        expect({ [name]: plain(sample.decode(bytes, version)) }).toMatchObject({ [name]: value })

      // A message must also be written in the old version, for a peer that has not been upgraded.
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
  /** A format in which every sample is encoded as `byte`. */
  const example = ({ version, byte, names }: { version: number; byte: number; names: string[] }): Format => ({
    name: 'example',
    version,
    samples: names.map((name) => ({ name, value: byte, encode: () => Uint8Array.of(byte) })),
  })
  const recorded = (version: number): string[] =>
    [...files.read(version)].map(([name, { bytes }]) => `${name}=${bytes.join()}`)

  // Each version is recorded twice, the second time with other bytes and one more sample.
  files.record(example({ version: 1, byte: 7, names: ['a'] }))
  files.record(example({ version: 1, byte: 8, names: ['a', 'b'] }))
  files.record(example({ version: 2, byte: 8, names: ['a'] }))
  files.record({ ...example({ version: 2, byte: 9, names: ['a', 'b'] }), isExtensible: true })

  expect(recorded(1)).toEqual(['a=7'])
  // An extensible format gains the new sample, but its old one still does not change.
  expect(recorded(2)).toEqual(['a=8', 'b=9'])
})
