import { replicate } from 'synod'
import { serveParent, valueOf } from './load.ts'

type State = Readonly<Record<string, string>>

const [node = '', data = '', members = ''] = process.argv.slice(2)
const store = await replicate({
  node,
  data,
  members: JSON.parse(members) as Readonly<Record<string, string>>,
  machine: {
    initial: (): State => ({}),
    apply: (state: State, { key, value }: { readonly key: string; readonly value: string }): State => ({
      ...state,
      [key]: value,
    }),
  },
})

await serveParent({
  get leads() {
    return store.leads
  },
  send: async (number) => store.propose({ key: 'key00001', value: valueOf(number) }),
})
