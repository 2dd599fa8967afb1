import { expect, test } from 'vitest'
import { encodeUtf8 } from '../../core/index.ts'
import { PieceSink } from '../values/pieces.ts'
import { MachineSink } from './snapshot.ts'

// A snapshot begins with its _head_: JSON with Synod's own counters. `JSON.parse` reads a number such as 8e999 as
// Infinity, which a head must not bring into the state.

const head =
  '{"v":1,"commands":8,"lastSession":0,"sessions":[],"lastEffect":7,"effects":[[7,null]],"digests":{"next":9,"reports":[]}}'

/** Reads a snapshot with this head and an empty state, and returns the parsed head. */
function restore(text: string): unknown {
  let restored: unknown
  // `MachineSink` passes the head to `onHead`, which returns the sink for the rest of the snapshot. That sink's
  // callback runs last, so `restored` is set only if the whole snapshot was read.
  const onHead = (parsedHead: unknown): PieceSink =>
    new PieceSink(() => {
      restored = parsedHead
    })
  const ignorePage = (): void => undefined
  const sink = new MachineSink(onHead, ignorePage)

  // Lengths are little-endian u32s. The head follows its length, and a length of 0 ends the state.
  const headLength = [text.length, 0, 0, 0]
  const endMarker = [0, 0, 0, 0]
  sink.write(Uint8Array.of(...headLength, ...encodeUtf8(text), ...endMarker))
  sink.finish()
  return restored
}

test('a valid head is parsed, with a cluster level in place of its format number `v`', () => {
  expect(restore(head)).toEqual({ ...JSON.parse(head), v: undefined, level: 0 })
})

test.for([
  { what: 'command count', field: '"commands":8' },
  { what: 'effect number', field: '[[7' },
  { what: 'next digest', field: '"next":9' },
])('a head whose $what overflows is rejected', ({ field }) => {
  // For example, `"commands":8` becomes `"commands":8e999`.
  const overflowing = head.replace(field, `${field}e999`)

  expect(() => restore(overflowing)).toThrow('invalid head')
})
