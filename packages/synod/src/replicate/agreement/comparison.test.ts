import { expect, test } from 'vitest'
import { ComparingMember } from '../../../test/fixtures/replicate/comparing-member.ts'

// Members check that their states are equal. One member asks for a comparison with a `compare` operation, and each
// member then reports a digest (a checksum) of its state. A state is _confirmed_ if a majority has the same digest.
//
// These tests cover cases that a simulated cluster does not reach. `comparison.requiredState` is 'comparing' while the
// member must wait for a confirmation, and undefined once it may serve.
//
// A `ComparingMember` is one of three voters. One peer always reports the same digest, and the other is down. `start`
// returns the member's `Comparison` after one command, at cluster level 2, where all members support `compare`.
// `runUntil` advances the manual time to the given number of milliseconds since the start. `state.enter` sets the
// member's lifecycle state: it is 'comparing' while it waits for a confirmation, and 'serving' afterward.

test('a member whose report is lost asks for another comparison, even if its state was compared before', async () => {
  const member = new ComparingMember()
  await member.start()
  member.state.enter('serving')
  // Each of the two periods is longer than the pause between comparisons.
  const periodMs = 3000
  await member.runUntil(periodMs)
  expect(member.comparisonsRequested).toBe(0)

  // The member computes a digest as if a peer had asked for one, but its report never reaches the log.
  member.losesOperations = true
  member.beginDigest()
  await member.runUntil(2 * periodMs)

  expect(member.comparisonsRequested).toBe(1)
})

// A state that came from a peer's snapshot is a _copy_, which `Quarantine` remembers. A copy agrees with that peer even
// if both are wrong, so the other members get time to object.
test('a copy is confirmed after one election timeout without objection, although it is compared again meanwhile', async () => {
  const member = new ComparingMember()
  member.quarantine.markCopy()
  const comparison = await member.start()
  member.state.enter('comparing')

  await member.runUntil(member.electionTimeout - 1)
  expect(comparison.requiredState).toBe('comparing')
  expect(member.comparisonsRequested).toBeGreaterThan(1)

  await member.runUntil(member.electionTimeout)
  expect(comparison.requiredState).toBeUndefined()
})

test('a state counts as a copy as soon as the engine has adopted a snapshot, before that is installed', async () => {
  const member = new ComparingMember()
  await member.start()
  // Whenever the member emits `ticked`, the comparison looks at the consensus engine's `status`.
  member.signals.ticked.emit()
  expect(member.quarantine.isCopy).toBe(false)

  // A snapshot beyond the last applied entry can only have come from a peer.
  Object.assign(member.status, { snapshot: { index: 100 } })
  member.signals.ticked.emit()

  expect(member.quarantine.isCopy).toBe(true)
})

test('a replay that differs starts a comparison without a pause, even if the state was compared before', async () => {
  const member = new ComparingMember()
  const comparison = await member.start()
  member.state.enter('serving')
  await member.runUntil(3000)

  member.signals.replayDiffered.emit(member.applied)
  expect(comparison.requiredState).toBe('disputed')
  // This is long enough for a digest, and far shorter than the pause.
  await member.runUntil(3100)

  expect(member.comparisonsRequested).toBe(1)
  expect(comparison.requiredState).toBeUndefined()
})

test('a comparison from before a replay that differs does not confirm the state', async () => {
  const member = new ComparingMember()
  const comparison = await member.start()
  member.state.enter('serving')

  const indexAfterComparisons = 1000
  member.signals.replayDiffered.emit(indexAfterComparisons)
  await member.runUntil(3000)

  expect(member.comparisonsRequested).toBeGreaterThan(0)
  expect(comparison.requiredState).toBe('disputed')
})
