import { expect, test } from 'vitest'
import { collections, table } from '../../machine/index.ts'
import { checkArchive, keepMsOf, type ArchiveOptions } from './options.ts'

const url = 's3://bucket/shop'
const tables = { notes: table<number, string>() }
const commands = { clear: () => undefined }
const machine = collections(tables, { execution: 'leader', commands })

test.each([
  [undefined, 7 * 86_400_000],
  ['90s', 90_000],
  ['30m', 1_800_000],
  ['1.5h', 5_400_000],
  [60_000, 60_000],
  [Infinity, Infinity],
])('keep: %s is accepted', (keep, milliseconds) => {
  checkArchive({ url, keep }, machine, false)

  expect(keepMsOf(keep)).toBe(milliseconds)
})

test.each([7, '7', '7 days', '7D', '1M', '0d', '-1d', '', Number.NaN, null])('keep: %j is refused', (keep) => {
  expect(() => checkArchive({ url, keep } as ArchiveOptions, machine, false)).toThrow(/keep.*such as '7d'/)
})

test.each([
  [url, 'must be an object, such as'],
  [null, 'must be an object'],
  [{}, 'needs `archive.url`'],
  [{ url: './archive' }, 's3://BUCKET/PREFIX'],
  [{ url, retention: '7d' }, 'use `keep`'],
  [{ url, accessKeyId: 'id' }, 'AWS_ACCESS_KEY_ID'],
  [{ url, credentials: { secretAccessKey: 'secret' } }, /must be a function, such as [^']*$/],
])('archive: %j is refused', (archive, advice) => {
  expect(() => checkArchive(archive as ArchiveOptions, machine, false)).toThrow(advice)
})

test('a machine whose commands run on every member is refused', () => {
  const plain = { initial: () => 0, apply: () => 0 }

  for (const other of [plain, collections(tables, { execution: 'all', commands })])
    expect(() => checkArchive({ url }, other, false)).toThrow("without `execution: 'all'`")
})

test('a machine without the option `execution` is accepted', () => {
  expect(() => checkArchive({ url }, collections(tables, { commands }), false)).not.toThrow()
})

test('a Byzantine cluster is refused', () => {
  expect(() => checkArchive({ url }, machine, true)).toThrow('pbft')
})
