import { expect, test } from 'vitest'
import { OperationQueue, type Slice } from './operation-queue.ts'

// Each operation has one byte, and its context is a letter. All arrive at the same time.

function queueWith(letters: string): OperationQueue<string> {
  const queue = new OperationQueue<string>(() => false)
  for (const letter of letters) queue.push(Uint8Array.of(0), letter, 0)
  return queue
}

function takeOne(queue: OperationQueue<string>): Slice<string> {
  const slice = queue.take(Infinity, () => true)
  return { ...slice, bytes: slice.bytes.slice() }
}

function takeAll(queue: OperationQueue<string>): string {
  let letters = ''
  while (queue.count > 0) letters += takeOne(queue).contexts.join('')
  return letters
}

test('the operations of one burst return to their places', () => {
  const queue = queueWith('abcd')
  const a = takeOne(queue)
  const b = takeOne(queue)
  const c = takeOne(queue)

  for (const slice of [b, a, c]) queue.putBack(slice)

  expect(takeAll(queue)).toBe('abcd')
})

test('a new operation stays behind all that are put back', () => {
  const queue = queueWith('ab')
  const a = takeOne(queue)
  const b = takeOne(queue)

  queue.putBack(a)
  queue.push(Uint8Array.of(0), 'c', 0)
  queue.putBack(b)

  expect(takeAll(queue)).toBe('abc')
})
