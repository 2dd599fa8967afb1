import { expect, onTestFinished, test, vi } from 'vitest'
import { standardErrorLogger as log } from './standard-error-logger.ts'

/** Returns the arguments of each call of `console.error`. */
function captureOutput(): unknown[][] {
  const spy = vi.spyOn(console, 'error').mockImplementation(() => undefined)
  onTestFinished(() => spy.mockRestore())
  return spy.mock.calls
}

test('writes warnings and errors with their fields, and nothing else', () => {
  const output = captureOutput()

  log.debug('a detail')
  log.info('connected')
  log.warn('a read was slow', { milliseconds: 1200, members: ['a', 'b'], from: undefined })
  log.error('cannot save', { error: new Error('the disk is full') })

  expect(output).toEqual([
    ["synod: warning: a read was slow (milliseconds=1200, members=[ 'a', 'b' ])"],
    ['synod: error: cannot save (error="the disk is full")'],
  ])
})

test('does not repeat an error that the message quotes', () => {
  const output = captureOutput()

  log.error('cannot start: the directory is locked', { error: new Error('the directory is locked') })

  expect(output).toEqual([['synod: error: cannot start: the directory is locked']])
})

test('escapes line breaks and terminal controls in the message and in the fields', () => {
  const output = captureOutput()

  log.warn('member %s\nb', { name: '\u001B[2J\u202E', error: new Error('one\ntwo') })

  expect(output).toEqual([[String.raw`synod: warning: member %s\u000ab (name="\u001b[2J\u202e", error="one\ntwo")`]])
})
