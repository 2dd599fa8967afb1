import { expect, test } from 'vitest'
import { parseCommand } from './commands.ts'

// `synod chain dev` runs a small blockchain, and reads commands such as `pay alice bob 10 at a` from standard input. A
// command with a mistake must be refused as a whole. Running only its valid part would surprise the user.

const runningNodes = ['a', 'b', 'c', 'd']
const accounts = ['alice', 'bob']

test.each([
  // `heal` ends a network partition, and `wait N` waits for N blocks.
  { line: 'heal a b', error: 'heal takes no arguments, found a b' },
  { line: 'wait 3 minutes', error: 'wait takes one number of blocks, found 3 minutes' },

  // `at` must be followed by the node that receives the payment. The error shows a valid example.
  { line: 'pay alice bob 10 at', error: 'expected a payment such as: pay alice bob 10 at a' },

  // `join` starts exactly one of the spare nodes, which are e, f, g and h.
  { line: 'join', error: 'name one of e, f, g, h, as in: join e' },
  { line: 'join a', error: 'a is already running' },
  { line: 'join e f', error: 'name one of e, f, g, h' },

  // `elect NODES [at VOTERS]` votes for the nodes that are to produce blocks.
  { line: 'elect', error: 'expected a vote such as: elect a b c e' },
  { line: 'elect a b at', error: 'expected a vote such as: elect a b c e' },
  { line: 'elect a e', error: 'unknown node e: type join e first' },
  { line: 'elect a a', error: 'each of them once' },
])('the command $line is refused with a helpful error', ({ line, error }) => {
  expect(() => parseCommand(line, runningNodes, accounts)).toThrow(error)
})
