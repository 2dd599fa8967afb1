import { expect, test } from 'vitest'
import { VirtualSignatures } from '../../simulator/index.ts'
import { countersigned, isSound, type Scope, type SignedValue } from './signed-value.ts'

// Goal: pitfall J5: a signature is valid only for one value, instance, protocol and sender. Method: two nodes sign, and
// each signed field is changed in turn.

const signatures = new VirtualSignatures()
const nodes = ['a', 'b', 'c']
const scope: Scope = { protocol: 'test', instance: 'one', sender: 'a' }

/** A value that these nodes have signed, in this order. */
function signed(signers: readonly string[], where: Scope = scope, value = 'red'): SignedValue {
  let result: SignedValue = { value, signatures: [] }
  for (const self of signers) result = countersigned({ self, ...signatures.port(self) }, where, result)
  return result
}

/** Whether the node c accepts the signatures for `scope`. */
function isValid(signedValue: SignedValue): boolean {
  return isSound(signatures.port('c'), nodes, scope, signedValue)
}

test('signatures are valid only for their value and scope', () => {
  const both = signed(['a', 'b'])

  expect(isValid(both)).toBe(true)
  expect(isValid({ ...both, value: 'blue' })).toBe(false)
  for (const other of [{ instance: 'two' }, { protocol: 'other' }, { sender: 'b' }])
    expect(isValid(signed(['a', 'b'], { ...scope, ...other }))).toBe(false)
})

test('moving a character from one signed field to the next invalidates the signature', () => {
  // 'tes' and 'tone' concatenate to the same text as 'test' and 'one'.
  const shifted = signed(['a'], { ...scope, protocol: 'tes', instance: 'tone' })

  expect(isValid(shifted)).toBe(false)
})

test('the sender must sign first, and duplicate or unknown signers are rejected', () => {
  const invalidSigners = [[], ['b'], ['b', 'a'], ['a', 'a'], ['a', 'x']]

  for (const signers of invalidSigners) expect(isValid(signed(signers)), signers.join()).toBe(false)
})
