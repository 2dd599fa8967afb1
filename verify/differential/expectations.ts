/**
 * Runs a burst on the local file, and finds out which outcomes the manual allows for each of its calls.
 *
 * "A client's calls keep their order even if you do not await them, with two exceptions for reads." Both depend on
 * timing. So each read is also tried before and after every write of its burst.
 *
 * @module
 */
import type { FileClient } from './file-client.ts'
import type { Outcomes } from './outcome.ts'
import { isRead, type Burst, type Call } from './scenario.ts'

export interface Expectation {
  readonly call: Call
  inOrder: Outcomes
  /** What a read gives if it overtakes a write, which it may if that waits for a transaction or a slow write. */
  readonly ifOvertaking: Outcomes[]
  /** What a read gives if it sees later writes. This is empty unless an earlier write has failed. */
  readonly afterFailure: Outcomes[]
}

/** After its own change of the schema, a connection may have other estimates for its plans than a new one would. */
function changesSchema({ statements }: Call): boolean {
  return statements.some(({ sql }) => /^(?:CREATE|ALTER|DROP)\b/.test(sql))
}

export function expectationsOf({ reconnects, calls }: Burst, client: FileClient): Expectation[] {
  if (reconnects) client.reconnect()
  else client.refresh()

  const expectations = calls.map((call): Expectation => ({ call, inOrder: [], ifOvertaking: [], afterFailure: [] }))
  const readsAfterFailure: Expectation[] = []
  let hasWriteFailed = false

  for (const [index, expectation] of expectations.entries()) {
    if (isRead(expectation.call)) {
      expectation.inOrder = client.call(expectation.call)
      if (hasWriteFailed) readsAfterFailure.push(expectation)
      continue
    }

    const laterReads = expectations.slice(index + 1).filter(({ call }) => isRead(call))
    const tryReads = (): void => {
      for (const read of laterReads) read.ifOvertaking.push(client.call(read.call))
      for (const read of readsAfterFailure) read.afterFailure.push(client.call(read.call))
    }

    tryReads()
    expectation.inOrder = client.call(expectation.call, tryReads)
    if (changesSchema(expectation.call)) client.refresh()
    hasWriteFailed ||= expectation.inOrder.some((outcome) => outcome.includes('fails with'))
  }

  for (const read of readsAfterFailure) read.afterFailure.push(client.call(read.call))
  return expectations
}
