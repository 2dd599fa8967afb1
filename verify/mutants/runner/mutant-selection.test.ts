import { describe, expect, test } from 'vitest'
import { ofChangedFiles, ofNames } from './mutant-selection.ts'
import { mutant } from './sample-mutant.ts'

// A mutant is a planted bug. `npm run mutants` selects the ones to try by name, by the file that lists them, or by
// changed files. `mutant(name, module?, test?)` makes one up, with three paths:
//
// - `module` is the source file with the bug, by default core/quorum.ts.
// - `test` is the test file that must catch the bug.
// - `file` is the list in verify/mutants that has the mutant's entry. It is named after the module's folder or package.

describe('the selection', () => {
  // These are listed in core.txt, server.txt, store.txt, raft.txt and member.txt, in that order.
  const quorum = mutant('b6-quorum')
  const lessor = mutant('g5-lease', 'packages/server/src/etcd/lessor.ts')
  const store = mutant('g7-store', 'packages/synod/src/store/store.ts')
  const raft = mutant('b1-commit', 'packages/synod/src/protocols/raft/replication.ts')
  const member = mutant(
    'f1-zero',
    'packages/synod/src/member/requests/reads.ts',
    'packages/synod/test/member/member.sim.test.ts',
  )
  const all = [quorum, lessor, store, raft, member]

  test('takes all mutants if no name is given', () => {
    expect(ofNames(all, [])).toEqual(all)
  })

  test('accepts part of a name, and rejects one without a match', () => {
    expect(ofNames(all, ['g', 'b1-commit'])).toEqual([lessor, store, raft])
    expect(() => ofNames(all, ['g', 'z9'])).toThrow('no mutant is called z9')
  })

  test('takes a file by its name or its path, and then ignores the names of mutants', () => {
    // The word "store" means store.txt, so it must not select this mutant of core.txt.
    const elsewhere = mutant('store-is-in-my-name')
    expect(ofNames([...all, elsewhere], ['store'])).toEqual([store])
    expect(ofNames(all, ['verify/mutants/raft.txt', 'server'])).toEqual([raft, lessor])
  })

  test.each([
    { what: 'source file', file: store.module, selected: [store] },
    { what: 'test', file: member.test, selected: [member] },
    { what: 'entry', file: quorum.file, selected: [quorum] },
  ])('takes a mutant whose $what has changed', ({ file, selected }) => {
    expect(ofChangedFiles(all, ['README.md', file])).toEqual(selected)
  })

  test('takes no mutant for a change to another file in the same part of the library', () => {
    expect(ofChangedFiles(all, ['packages/synod/src/store/leases/leases.ts'])).toEqual([])
  })
})
