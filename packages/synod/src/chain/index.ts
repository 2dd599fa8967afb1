/**
 * Code shared by the blockchain protocols: the block tree, the ledger, payments, the exchange of blocks between nodes,
 * and the rules for choosing a branch and making it final.
 *
 * @module
 */
export { BlockTree, initialTree } from './block-tree.ts'
export type { BlockId, BlockTreeState, TreeBlock, TreeEntry } from './block-tree.ts'
export { digestBytes, digestOfBytes } from './bytes.ts'
export { Chain, initialChain } from './chain.ts'
export { brokenDecisions, decideUpTo, reportAdopted, reportDecided } from './chain-node.ts'
export type { BlockRecord, ChainNode, ChainNodeState } from './chain-node.ts'
export { blockForms, chainCodec, exchangeForms, readId, writeId } from './chain-codec.ts'
export type { BlockCodec } from './chain-codec.ts'
export { isEquivocation, leastEquivocationBytes, readEquivocation, writeEquivocation } from './equivocation.ts'
export type { Caught, Equivocation } from './equivocation.ts'
export { onBlocks, onExchange, onPayment, tellOthers } from './exchange.ts'
export { resendPayments } from './resend-payments.ts'
export type { Exchanges } from './exchange.ts'
export type { Ask, Blocks, ExchangeMessage, Head, Pay, Recorded } from './exchange-messages.ts'
export { above, finalize, followBest } from './final-chain.ts'
export type { FinalChainNode, FinalChainState } from './final-chain.ts'
export { atEachConflict, finalityLasts, honestAreSafe, oneFinalBlock } from './finality-invariants.ts'
export { atEachHead, ledgerFollowsTheChain } from './invariants.ts'
export type { WatchedChain } from './invariants.ts'
export type { ChainBlock, ChainState, Reorganization, ResponseLimits } from './chain.ts'
export {
  chainGrowth,
  confirmationsBelow,
  doubleSpendProbability,
  selfishRevenue,
  selfishThreshold,
  tolerableShare,
} from './laws.ts'
export type { DoubleSpend } from './laws.ts'
export { moneyIn } from './ledger.ts'
export type { LedgerRules } from './ledger.ts'
export { merkleRoot } from './merkle.ts'
export { ownSigner } from './own-signer.ts'
export { isSound, paymentId, readPayment, signPayment, writePayment } from './payment.ts'
export type { Payment, PaymentOrder } from './payment.ts'
export { sharedRulesOf } from './shared-rules.ts'
export { abstentionWait, clockWait, durationText, finalityWait, slotTimeProblem } from './slot-waits.ts'
export { isMadeByProducer, signedBlocks } from './signed-block.ts'
export type { SignedBlock, SignedBlocks, SlotContent } from './signed-block.ts'
export { placeBlock } from './signed-chain.ts'
export type { SignedChainNode, SignedChainState } from './signed-chain.ts'
export { bitsOf, nextTarget, targetOf, workOf } from './target.ts'
export {
  agreementAfter,
  confirmableFrom,
  firstAgreement,
  freshAgreement,
  producersNeeded,
} from './delegated-proof-of-stake/irreversibility.ts'
export type { Agreement, ProducedBlock } from './delegated-proof-of-stake/irreversibility.ts'
export { compareBranches, compareLocks, longestAboveIrreversible } from './delegated-proof-of-stake/longest-chain.ts'
export type { Lock, Rank } from './delegated-proof-of-stake/longest-chain.ts'
export { finalityAfter, finalityOf, isSupermajority } from './proof-of-stake/finality.ts'
export type { Link, SupportedLink } from './proof-of-stake/finality.ts'
export { heaviestHead, isSame, laterVote } from './proof-of-stake/fork-choice.ts'
export type { Checkpoint, ForkChoice, LatestVote, VotedBlock } from './proof-of-stake/fork-choice.ts'
export { leaderOf, ticketOf } from './proof-of-stake/leader.ts'
export { leakedStake } from './proof-of-stake/leak.ts'
export { judgeVote } from './proof-of-stake/signing-guard.ts'
export { offenceOf } from './proof-of-stake/slashing.ts'
export type { Span } from './proof-of-stake/slashing.ts'
