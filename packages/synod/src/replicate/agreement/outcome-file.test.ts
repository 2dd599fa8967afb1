import { expect, test, vi } from 'vitest'
import { crc32, DiskError, encodeUtf8, Writer, type Ports } from '../../core/index.ts'
import { OutcomeFile } from './outcome-file.ts'

// Checks how a member loads its record of which commands were applied and rejected. `load` calls back with the reason
// why the member cannot start, or with undefined if it can.

/** Returns a disk whose outcome file has one record with this text, and a correct checksum. */
function diskWithRecord(text: string): Pick<Ports['disk'], 'size' | 'read'> {
  const version = 1
  const out = new Writer()
  out.raw(encodeUtf8('SYNODOUT'))
  out.u32(version)
  out.u32(crc32(encodeUtf8(text)))
  out.text(text)
  const fileBytes = out.written.slice()

  return {
    size: (_, done) => done(fileBytes.length),
    read: (_name, offset, length, done) => done(fileBytes.slice(offset, offset + length)),
  }
}

test.each([
  { flaw: 'incomplete JSON', text: '{"disk":' },
  { flaw: 'no object', text: 'null' },
  { flaw: 'a field of the wrong type', text: '{"through":"9","overruled":0,"overruledAt":0}' },
])('a record with $flaw counts as damage, although its checksum is right', ({ text }) => {
  const warn = vi.fn<() => void>()
  const done = vi.fn<() => void>()
  const ports = { disk: diskWithRecord(text), checksum: crc32, log: { warn } } as unknown as Ports
  const file = new OutcomeFile(ports, /* halt */ () => undefined)

  file.load(done)

  // The member starts with a warning, and knows the outcome of no command. `through` is the last one that it knows.
  expect(done).toHaveBeenCalledExactlyOnceWith(undefined)
  expect(warn).toHaveBeenCalledOnce()
  expect(file.through).toBe(0)
})

test('an I/O error stops the startup, and does not count as a missing file', () => {
  const disk: Pick<Ports['disk'], 'size'> = { size: (_, done) => done(new DiskError('io', 'input/output error')) }
  const done = vi.fn<() => void>()

  new OutcomeFile({ disk } as Ports, /* halt */ () => undefined).load(done)

  expect(done).toHaveBeenCalledExactlyOnceWith(expect.objectContaining({ code: 'disk' }))
})
