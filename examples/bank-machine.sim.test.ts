import { simulateReplicas } from 'synod/simulate-replicas'
import { expect, test } from 'vitest'
import { machine } from './bank-machine.ts'

// Goal: the bank's rules hold on a small simulated cluster. replicate.system.test.ts runs it with a million accounts.

test('a transfer is made once, and a failed one is rolled back', async () => {
  await simulateReplicas({ machine, seeds: 1, disturbances: false }, async (replicas) => {
    const bank = replicas.replica()
    const { open, transfer } = bank.commands
    const rent = { id: 'rent', from: 1, to: 2, cents: 30n }
    // Opens the accounts 0 to 9.
    await open({ upTo: 10, cents: 100n })

    expect(await transfer(rent)).toBe('transferred')
    expect(await transfer(rent)).toBe('repeated')
    await expect(transfer({ ...rent, id: 'lost', to: 10 })).rejects.toThrow('account 10 does not exist')
    await expect(transfer({ ...rent, id: 'much', cents: 71n })).rejects.toThrow('has only 70 cents')

    // Only the rent has been paid. The history lists it once for each of the two accounts.
    expect(await bank.read(({ accounts }) => accounts.get(rent.from))).toEqual({ cents: 70n })
    expect(await bank.read(({ accounts }) => accounts.get(rent.to))).toEqual({ cents: 130n })
    expect(await bank.read(({ history }) => history.size)).toBe(2)
  })
})
