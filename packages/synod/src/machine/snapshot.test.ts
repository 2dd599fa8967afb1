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
  // The sink passes the head to its first callback, which returns the sink for the rest of the snapshot.
  const ignorePage = (): void => undefined
  const sink = new MachineSink((parsedHead) => new PieceSink(() => (restored = parsedHead)), ignorePage)

  // The head follows its length as a u32, and a length of 0 ends the state.
  sink.write(Uint8Array.of(text.length, 0, 0, 0, ...encodeUtf8(text), 0, 0, 0, 0))
  sink.finish()
  return restored
}

test.for(['"commands":8', '[[7', '"next":9'])('a head whose number after %s overflows is rejected', (field) => {
  const overflowing = head.replace(field, `${field}e999`)

  // The intact head is accepted. The parsed head has no format number `v`, but a `level`, which is 0 for this format.
  expect(restore(head)).toEqual({ ...JSON.parse(head), v: undefined, level: 0 })
  expect(() => restore(overflowing)).toThrow('invalid head')
})
