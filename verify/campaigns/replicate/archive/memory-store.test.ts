import { testStoreContract } from '../../../../packages/synod/test/fixtures/replicate/store-contract.ts'
import { MemoryStore } from './memory-store.ts'

testStoreContract(async () => new MemoryStore())
