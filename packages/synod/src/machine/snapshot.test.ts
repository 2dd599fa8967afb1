import { expect, test } from 'vitest'
import { encodeUtf8 } from '../core/index.ts'
import { PieceSink } from './pieces.ts'
import { MachineSink } from './snapshot.ts'

// A snapshot begins with its _head_: JSON with Synod's own counters. `JSON.parse` reads a number such as 8e999 as
// Infinity, which a head must not bring into the state.

const head =
  '{"v":1,"commands":8,"lastSession":0,"sessions":[],"lastEffect":7,"effects":[[7,null]],"digests":{"next":9,"reports":[]}}'

/** Reads a snapshot with this head and an empty state, and returns the parsed head. */
function restore(text: string): unknown {
  let restored: unknown
  const sink = new MachineSink(
    (value) => new PieceSink(() => (restored = value)),
    () => undefined,
  )

  // The head follows its length as a u32, and a length of 0 ends the state.
  sink.write(Uint8Array.of(text.length, 0, 0, 0, ...encodeUtf8(text), 0, 0, 0, 0))
  sink.finish()
  return restored
}

test.for(['"commands":8', '[[7', '"next":9'])('a head whose number after %s overflows is rejected', (field) => {
  const overflowing = head.replace(field, `${field}e999`)

  // The intact head is accepted. Parsing replaces its format `v` with the cluster level.
  expect(restore(head)).toEqual({ ...JSON.parse(head), v: undefined, level: 0 })
  expect(() => restore(overflowing)).toThrow('invalid head')
})
