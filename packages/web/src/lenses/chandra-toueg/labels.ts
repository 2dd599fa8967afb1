import type { Command } from 'synod/internal/core'
import type { Message } from 'synod/internal/protocols/chandra-toueg'
import type { Meaning } from '../../recording/message.ts'
import { valueText } from '../parts/json-text.ts'
import { meaningOfDetector } from '../parts/suspicions.ts'

// Labels the messages of Chandra and Toueg's rotating coordinator protocol for the playground.

/** The label of a message that carries a value: `estimate red`, or `no estimate` if the value is missing. */
function valueLabel(name: string, command: Command | undefined): Pick<Meaning, 'text' | 'value'> {
  const value = valueText(command)
  return { text: value === '' ? `no ${name}` : `${name} ${value}`, value }
}

/**
 * Labels a message. `kind` chooses the style: `asks` for collecting support, and `gives` for handing out a value. With
 * `isOnce`, only the first such message on a link is drawn in full, and its retransmissions look like heartbeats.
 */
export function meaningOf(message: Message): Meaning {
  switch (message.type) {
    case 'estimate':
      return { kind: 'asks', ...valueLabel('estimate', message.estimate), isOnce: true }
    case 'proposal':
      return { kind: 'gives', ...valueLabel('propose', message.value), isOnce: true }
    case 'ack':
    case 'nack':
      return { kind: 'asks', text: message.type, isResponse: true, isRefusal: message.type === 'nack' }
    case 'broadcast':
      return { kind: 'gives', ...valueLabel('decide', message.message.value), isOnce: true }
    case 'decision':
      return { kind: 'gives', ...valueLabel('decide', message.value) }
    case 'detector':
      return meaningOfDetector(message.message)
    case 'round':
      return { kind: 'other', text: `“I am in round ${message.round}”`, isResponse: true }
  }
}
