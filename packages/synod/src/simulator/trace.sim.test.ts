import { expect, test } from 'vitest'
import { askerSubject, MajorityAsker, planWithCDown } from '../../test/fixtures/simulator/asker.ts'
import { simulate } from './index.ts'

// Checks that the trace, by whose hash two runs are compared, covers what the nodes write to disk.

test('runs that differ only in their disk writes have different traces', () => {
  /** Runs a protocol whose nodes write this text to disk when they start. Returns the hash of the run's trace. */
  const traceWhenWriting = (text: string): string => {
    class Writer extends MajorityAsker {
      override written(): string {
        return text
      }
    }
    const subject = askerSubject(Writer)
    return simulate(subject, planWithCDown(subject, 1)).trace.hash
  }

  const first = traceWhenWriting('one')

  expect(traceWhenWriting('one')).toBe(first)
  expect(traceWhenWriting('two')).not.toBe(first)
})
