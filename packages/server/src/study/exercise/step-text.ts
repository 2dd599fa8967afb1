import type { NodeId } from 'synod/internal/core'
import { valueText } from 'synod/internal/simulator'
import type { Step } from './exercise.ts'
import type { Call } from './monitored-node.ts'

// Describes the calls of a student's handlers, for the report of `synod exercise`.

/** Describes a call of the student's code in one line. */
export function callText({ id, handler, argument, from }: Call): string {
  switch (handler) {
    case 'constructor':
    case 'start':
      return `${id} starts`
    case 'restore':
      return `${id} restores ${valueText(argument)}`
    case 'receive':
      return `${id} receives from ${from}: ${valueText(argument)}`
    case 'timeout':
      return `${id}’s timer ${JSON.stringify(argument)} fires`
    case 'propose':
      return `A client proposes ${JSON.stringify(argument)} at ${id}`
  }
}

/** Describes a step: first the call, then what it sent and decided. A broadcast takes only one line. */
export function stepLines(step: Step<unknown, unknown>): string[] {
  const recipientsByText = new Map<string, NodeId[]>()
  for (const { to, message } of step.sent) {
    const text = valueText(message)
    recipientsByText.set(text, [...(recipientsByText.get(text) ?? []), to])
  }

  return [
    callText(step),
    ...[...recipientsByText].map(([text, recipients]) => `  sends to ${recipients.join(', ')}: ${text}`),
    ...step.decided.map(({ index, value }) => `  decides ${JSON.stringify(value) ?? 'a no-op'} at index ${index}`),
  ]
}
