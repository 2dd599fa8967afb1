import { expect, test } from 'vitest'
import { readable } from './readable.ts'

// Each pair is a text of the model checker, and how `synod explore` prints it. The model checker encodes values as
// JSON, except that `<1 255>` is a byte array and `-` is undefined. The printed form also shortens a command to its
// sequence number, and leaves out how often the search has hit a bound.
test.each([
  [
    'b receives {"prevLogIndex":1,"term":2,"type":"appendEntries"} from a',
    'b receives appendEntries prevLogIndex=1 term=2 from a',
  ],
  [
    'a {"log":[{"command":{"bytes":<>,"checksum":1,"origin":"","sequence":1}},-]}\nb {"key":<1 255>,"last":-1}',
    'a log=[(command=command#1), null]\nb key=0x01ff last=-1',
  ],
  ['a {"high":Infinity,"low":-Infinity,"text":"} - <1>"}', 'a high=Infinity low=-Infinity text="} - <1>"'],
  ['a votes for {b, c} and {', 'a votes for {b, c} and {'],
  ['b hears commit x in view 0', 'b receives a quorum of commits for x in view 0'],
  [
    'b hears view-changes of c for 1, and loses patience',
    'b receives view-change messages from c for 1, and times out',
  ],
  ['more timeouts of election than 2, 484191 times', 'more election timeouts than 2'],
  ['239697 transitions beyond term 1 or 1 rounds', 'states beyond term 1 or 1 round'],
  ['a: what was written is durable', 'a: the disk sync completes'],
])('%j is rewritten for people', (text, expected) => {
  expect(readable(text)).toBe(expected)
})
