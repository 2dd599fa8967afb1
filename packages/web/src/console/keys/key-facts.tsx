import type { JSX } from 'preact'
import type { Api, KeyValue } from '../api.ts'
import { duration, number, size } from '../format.ts'
import { useQuery } from '../use-query.ts'

/** A key's version, revision and size, and its lease with the time that is left. */
export function KeyFacts({ api, kv }: { readonly api: Api; readonly kv: KeyValue }): JSX.Element {
  const { lease } = kv
  // `useQuery` repeats this read at the interval, and starts over when the lease changes.
  const read = async (): Promise<number | undefined> => (lease === undefined ? undefined : api.timeLeft(lease))
  const { data: secondsLeft, error } = useQuery(read, { name: lease ?? '', intervalMs: 5000 })
  // An expired lease has -1 seconds left.
  const showsTimeLeft = secondsLeft !== undefined && secondsLeft >= 0 && error === undefined
  const valueBytes = atob(kv.value ?? '').length

  return (
    <>
      Version {number(kv.version)}, revision {number(kv.mod_revision)}, {size(valueBytes)}
      {lease !== undefined && `, lease ${leaseIdText(lease)}`}
      {showsTimeLeft && ` with ${duration(1000 * secondsLeft)} left`}
    </>
  )
}

/**
 * The API gives a lease ID as a signed decimal number. This shows it like the command line: unsigned, in hexadecimal.
 */
function leaseIdText(lease: string): string {
  return BigInt.asUintN(64, BigInt(lease)).toString(16).padStart(16, '0')
}
