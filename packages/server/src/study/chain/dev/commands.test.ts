import { expect, test } from 'vitest'
import { parseCommand } from './commands.ts'

const runningNodes = ['a', 'b', 'c', 'd']
const accounts = ['alice', 'bob']

// Each pair is a line that a user types into `synod chain dev`, and a part of the error that it gets.
test.each([
  ['heal a b', 'heal takes no arguments, found a b'],
  ['wait 3 minutes', 'wait takes one number of blocks, found 3 minutes'],
  ['pay alice bob 10 at', 'pay alice bob 10 at a'],
  ['join', 'name one of e, f, g, h, as in: join e'],
  ['join a', 'a is already running'],
  ['join e f', 'name one of e, f, g, h'],
  ['elect', 'expected a vote such as: elect a b c e'],
  ['elect a b at', 'expected a vote such as: elect a b c e'],
  ['elect a e', 'unknown node e: type join e first'],
  ['elect a a', 'each of them once'],
])('%s is refused instead of being run in part', (line, message) => {
  expect(() => parseCommand(line, runningNodes, accounts)).toThrow(message)
})
