import { InvalidArgumentError } from 'commander'
import { integerIn } from '../../config/options.ts'
import type { Setting } from '../../config/options.ts'

// The flags that determine the request of `get`, `del` or `put`. `environment: false` means that a flag cannot be set
// by a SYNOD_* variable.

/** Returns a parser that accepts one of these uppercase words in any letter case, as etcdctl does. */
function oneOf(words: readonly string[]): (text: string) => string {
  return (text) => {
    const word = text.toUpperCase()
    if (!words.includes(word)) throw new InvalidArgumentError(`Expected ${words.join(', ')}.`)
    return word
  }
}

const sortFields = ['KEY', 'VERSION', 'CREATE', 'MODIFY', 'VALUE']
const sortOrders = ['ASCEND', 'DESCEND']

const sortSettings: readonly Setting[] = [
  {
    flag: '--sort-by',
    argument: 'field',
    choices: sortFields,
    parse: oneOf(sortFields),
    description: 'Field to sort by',
    environment: false,
  },
  {
    flag: '--order',
    argument: 'order',
    choices: sortOrders,
    parse: oneOf(sortOrders),
    description: 'Sort order',
    environment: false,
  },
]

export const rangeSettings: readonly Setting[] = [
  { flag: '--prefix', description: 'Select all keys that begin with <key>', environment: false },
  { flag: '--from-key', description: 'Select all keys from <key> onward', environment: false },
]

/** The flags of `get`, `del` and `put` that are also accepted inside a transaction. */
export const requestSettings: Readonly<Record<'get' | 'del' | 'put', readonly Setting[]>> = {
  get: [
    ...rangeSettings,
    {
      flag: '--rev',
      argument: 'revision',
      parse: integerIn(0, Number.MAX_SAFE_INTEGER),
      description: 'Read at this revision',
      environment: false,
    },
    {
      flag: '--limit',
      argument: 'count',
      parse: integerIn(0, Number.MAX_SAFE_INTEGER),
      description: 'Maximum number of keys',
      environment: false,
    },
    { flag: '--keys-only', description: 'Print only keys' },
    ...sortSettings,
  ],
  del: [...rangeSettings, { flag: '--prev-kv', description: 'Print the deleted keys and values', environment: false }],
  put: [
    {
      flag: '--lease',
      argument: 'id',
      description: 'Attach the key to this lease (hexadecimal ID)',
      environment: false,
    },
    { flag: '--prev-kv', description: 'Print the previous key and value', environment: false },
    { flag: '--ignore-value', description: 'Keep the current value, and change only the lease', environment: false },
    { flag: '--ignore-lease', description: 'Keep the current lease, and change only the value', environment: false },
  ],
}
