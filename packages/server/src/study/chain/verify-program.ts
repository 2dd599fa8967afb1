import type { Command } from 'commander'
import { addCommand } from '../../terminal/add-command.ts'
import type { Done } from '../../terminal/add-command.ts'
import { integerIn } from '../../config/options.ts'
import type { VerifyOptions } from './verify.ts'

/**
 * Declares the command `synod chain verify`. It imports its code only when it runs, and passes its exit code to `done`.
 * `environment: false` means that no environment variable sets a flag.
 */
export function addVerify(chain: Command, done: Done): void {
  addCommand(chain, 'verify', 'Verify Bitcoin headers or blocks, and a payment in them, without a node.', [
    {
      flag: '--transaction',
      argument: 'id or file',
      description: "Find this transaction's block and depth, given its ID or a file with the raw transaction",
      environment: false,
    },
    {
      flag: '--proof',
      argument: 'file',
      description: 'Merkle proof from bitcoin-cli gettxoutproof',
      environment: false,
    },
    {
      flag: '--height',
      argument: 'number',
      parse: integerIn(0, 0xffff_ffff),
      description: 'Height of the first header, if the files do not start at genesis',
      environment: false,
    },
    {
      flag: '--network',
      argument: 'name',
      choices: ['mainnet', 'testnet3', 'testnet4', 'signet', 'regtest'],
      description: 'Bitcoin network, if the files do not identify it',
      environment: false,
    },
    { flag: '--json', description: 'Print the result as one JSON object' },
  ])
    .argument('<file...>', 'Files of headers or blocks; - reads standard input')
    .addHelpText(
      'after',
      `
A file holds 80-byte headers or full blocks, in binary or hexadecimal. Bitcoin
Core's blk*.dat files work if xor.dat is in the same directory. The command
checks links, proof of work, targets, timestamps and Merkle roots. It does not
check scripts, signatures or amounts.
Blocks may be in any order, and Electrum's blockchain_headers may have gaps.
You can pass any number of files, of up to 2 GB each.

Exit codes:
  0  the chain is valid, and contains the transaction
  1  the chain is invalid, or does not contain the transaction
  2  invalid arguments, an unreadable file, or missing blocks

Below, ID is the payment's transaction ID, and COINBASE is the ID of the first
transaction in its block.

Examples:
  synod chain verify headers.dat
  synod chain verify ~/.bitcoin/blocks/blk00000.dat --transaction ID
  bitcoin-cli gettxoutproof '["ID", "COINBASE"]' BLOCK > proof
  bitcoin-cli getrawtransaction ID 0 BLOCK > payment
  synod chain verify headers.dat --proof proof --transaction payment`,
    )
    .action(async (files: string[], options: VerifyOptions) => {
      const { verify } = await import('./verify.ts')
      done(await verify(files, options))
    })
}
