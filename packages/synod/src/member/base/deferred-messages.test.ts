import { expect, test } from 'vitest'
import type { NodeId } from '../../core/index.ts'
import { DeferredMessages } from './deferred-messages.ts'

/**
 * Runs `DeferredMessages` on a manual clock. A deferred message waits for 5 ms, unless entries for the same peer make
 * it redundant. `sent` lists what has left, as "peer: message".
 */
class Sender {
  readonly sent: string[] = []
  private readonly messages = new DeferredMessages<string>({
    delay: 5,
    now: () => this.time,
    scheduleSend: (delay) => (this.dueAt ??= this.time + delay),
    supersedes: (message) => message.startsWith('entries'),
    transmit: (to, message) => {
      if (this.droppingLinks.has(to)) return false

      this.sent.push(`${to}: ${message}`)
      return true
    },
  })
  /** The links to these peers drop every message. */
  readonly droppingLinks = new Set<NodeId>()
  private time = 0
  private dueAt: number | undefined

  defer(to: NodeId, message: string): void {
    this.messages.send(to, message, true)
  }

  send(to: NodeId, message: string): void {
    this.messages.send(to, message, false)
  }

  sendNow(to: NodeId): void {
    this.messages.sendNow(to)
  }

  advance(milliseconds: number): void {
    const end = this.time + milliseconds
    while (this.time < end) {
      this.time++
      if (this.dueAt === undefined || this.dueAt > this.time) continue
      this.dueAt = undefined
      this.messages.sendDue()
    }
  }
}

test('only the newest deferred message is sent, after the delay', () => {
  const sender = new Sender()
  for (const message of ['one', 'two', 'three']) sender.defer('b', message)

  sender.advance(4)
  expect(sender.sent).toEqual([])

  sender.advance(100)
  expect(sender.sent).toEqual(['b: three'])
})

test('entries for the same peer replace a deferred message', () => {
  const sender = new Sender()
  sender.defer('b', 'news')
  sender.defer('c', 'news')

  sender.send('b', 'entries')
  sender.advance(100)

  expect(sender.sent).toEqual(['b: entries', 'c: news'])
})

test('other messages do not replace a deferred message', () => {
  const sender = new Sender()
  sender.defer('b', 'news')

  sender.send('b', 'vote')
  sender.advance(100)

  expect(sender.sent).toEqual(['b: vote', 'b: news'])
})

test('a steady stream of deferred messages is not postponed forever', () => {
  const sender = new Sender()

  for (let i = 0; i < 20; i++) {
    sender.defer('b', `news ${i}`)
    sender.advance(2)
  }

  // In 40 ms, a message leaves about every 6 ms.
  expect(sender.sent.length).toBeGreaterThan(4)
})

test('each peer has its own deadline', () => {
  const sender = new Sender()
  sender.defer('b', 'news')
  sender.advance(4)
  sender.defer('c', 'news')

  sender.advance(2)
  expect(sender.sent).toEqual(['b: news'])

  sender.advance(3)
  expect(sender.sent).toEqual(['b: news', 'c: news'])
})

test('entries that the link drops do not replace a deferred message', () => {
  const sender = new Sender()
  sender.defer('b', 'news')

  sender.droppingLinks.add('b')
  sender.send('b', 'entries')
  sender.droppingLinks.clear()
  sender.advance(5)

  expect(sender.sent).toEqual(['b: news'])
})

test('a peer that already waits gets the next deferrable message at once', () => {
  const sender = new Sender()
  sender.sendNow('b')

  sender.defer('b', 'awaited news')
  sender.defer('c', 'news')
  sender.defer('b', 'later news')

  expect(sender.sent).toEqual(['b: awaited news'])
})

test('a peer no longer waits once it has got entries', () => {
  const sender = new Sender()
  sender.sendNow('b')

  sender.send('b', 'entries')
  sender.defer('b', 'news')

  expect(sender.sent).toEqual(['b: entries'])
})
