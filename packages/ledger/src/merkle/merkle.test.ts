import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { test } from 'node:test';
import { CoMETRE } from '@transmute/rfc9162';
import { isConsistent, isIncluded } from './check-proof.ts';
import { decodeTree, EMPTY_TREE, encodeFrontier, grow, treeRoot, type GrowingTree } from './growing-tree.ts';
import { ProofMaker } from './proofs.ts';
import { leafHash, nodeHash } from './tree-hash.ts';

/** Test vectors from the authors of RFC 6962: the Merkle tree tests of github.com/google/certificate-transparency. */
const LEAVES = [
  '',
  '00',
  '10',
  '2021',
  '3031',
  '40414243',
  '5051525354555657',
  '606162636465666768696a6b6c6d6e6f',
].map((hex) => hash('sha256', Buffer.from(`00${hex}`, 'hex'), 'buffer'));
const ROOTS = [
  'e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855',
  '6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d',
  'fac54203e7cc696cf0dfcb42c92a1d9dbaf70ad9e621f4bd8d98662f00e3c125',
  'aeb6bcfe274b70a14fb067a5e5578264db0fa9b51af5e0ba159158f329e06e77',
  'd37ee418976dd95753c1c73862b9398fa2a2cf9b4ff0fdfe8b30cd95209614b7',
  '4e3bbb1f7b478dcfe71fb631631519a3bca12c9aefca1612bfce4c13a86264d4',
  '76e67dadbcdf1e10e1b74ddc608abd2f98dfb16fbce75277b5232a127f2087ef',
  'ddb89be403809e325750d3d263cd78929c2942b7942a34b77e122c9594a74c8c',
  '5dc9da79a70659a9ad559cb701ded9a2ab9d823aad2f4960cfe370eff4604328',
];

test("roots are those of the RFC's authors, however a tree grows", () => {
  for (const [size, root] of ROOTS.entries()) {
    const { tree } = grow(EMPTY_TREE, LEAVES.slice(0, size));
    assert.equal(treeRoot(tree).toString('hex'), root);
    const stored = decodeTree(tree.size, encodeFrontier(tree));
    assert.equal(treeRoot(grow(stored, LEAVES.slice(size)).tree).toString('hex'), ROOTS.at(-1));
  }
});

/** More of their vectors: the entry's number (from 1) or the earlier size, then the size and the path. */
const INCLUSIONS: [entry: number, size: number, path: string[]][] = [
  [1, 1, []],
  [1, 8, ['96a296d2', '5f083f0a', '6b47aaf2']],
  [6, 8, ['bc1a0643', 'ca854ea1', 'd37ee418']],
  [3, 3, ['fac54203']],
  [2, 5, ['6e340b9c', '5f083f0a', 'bc1a0643']],
];
const CONSISTENCIES: [earlier: number, size: number, path: string[]][] = [
  [1, 1, []],
  [1, 8, ['96a296d2', '5f083f0a', '6b47aaf2']],
  [6, 8, ['0ebc5d34', 'ca854ea1', 'd37ee418']],
  [2, 5, ['5f083f0a', 'bc1a0643']],
];

test("proofs are those of the RFC's authors", async () => {
  const ofAuthors = new ProofMaker(async (level, position) =>
    rootOf(LEAVES.slice(position * 2 ** level, (position + 1) * 2 ** level)),
  );
  const begins = (path: readonly Buffer[]): string[] => path.map((hash) => hash.toString('hex').slice(0, 8));
  for (const [entry, size, path] of INCLUSIONS)
    assert.deepEqual(begins(await ofAuthors.inclusion(entry - 1, size)), path, `${entry} in ${size}`);
  for (const [earlier, size, path] of CONSISTENCIES)
    assert.deepEqual(begins(await ofAuthors.consistency(earlier, size)), path, `${earlier} before ${size}`);
});

/** The definition from section 2.1 of the RFC, transcribed literally. */
function rootOf(leaves: readonly Buffer[]): Buffer {
  const [only = Buffer.alloc(0)] = leaves;
  if (leaves.length === 1) return only;
  let middle = 1;
  while (middle * 2 < leaves.length) middle *= 2;
  return nodeHash(rootOf(leaves.slice(0, middle)), rootOf(leaves.slice(middle)));
}

const MANY = Array.from({ length: 40 }, (_, index) => leafHash(`entry ${index}`));
const proofs = new ProofMaker(async (level, position) =>
  rootOf(MANY.slice(position * 2 ** level, (position + 1) * 2 ** level)),
);
const rootAt = (size: number): Buffer => treeRoot(grow(EMPTY_TREE, MANY.slice(0, size)).tree);

test('every entry of every log has a proof, and no other entry does', async () => {
  for (let size = 1; size <= MANY.length; size += 1) {
    const root = rootAt(size);
    assert.deepEqual(await proofs.root(size), root);
    for (const [index, leaf] of MANY.slice(0, size).entries()) {
      const path = await proofs.inclusion(index, size);
      assert.ok(isIncluded({ leaf, index, size, root, path }), `${index} in ${size}`);
      assert.ok(!isIncluded({ leaf: nodeHash(leaf, leaf), index, size, root, path }));
      if (size > 1) assert.ok(!isIncluded({ leaf, index: (index + 1) % size, size, root, path }));
    }
  }
});

test('every log begins with each earlier one, and with no other', async () => {
  for (let size = 1; size <= MANY.length; size += 1)
    for (let earlier = 0; earlier <= size; earlier += 1) {
      const path = await proofs.consistency(earlier, size);
      const later = { size, root: rootAt(size) };
      const before = { size: earlier, root: rootAt(earlier) };
      assert.ok(isConsistent({ earlier: before, later, path }), `${earlier} in ${size}`);
      const other = { size: earlier, root: nodeHash(before.root, before.root) };
      if (earlier > 0) assert.ok(!isConsistent({ earlier: other, later, path }), `not ${earlier} in ${size}`);
    }
});

const { RFC9162_SHA256: theirs } = CoMETRE;

test('another implementation computes the same roots, and accepts the same proofs', async () => {
  for (const size of [1, 2, 3, 7, 8, 25, MANY.length]) {
    const root = Buffer.from(await theirs.root(MANY.slice(0, size)));
    assert.deepEqual(root, rootAt(size));
    for (const [index, leaf] of MANY.slice(0, size).entries()) {
      const proof = { log_id: '', tree_size: size, leaf_index: index };
      const inclusion_path = [...(await proofs.inclusion(index, size))];
      const found = await theirs.verify_inclusion_proof(leaf, { ...proof, inclusion_path });
      assert.deepEqual(Buffer.from(found), root, `${index} in ${size}`);
    }
    for (let earlier = 1; earlier < size; earlier += 1) {
      const path = await proofs.consistency(earlier, size);
      // The library leaves step 2 of RFC 9162, section 2.1.4.2, to its caller.
      const consistency_path = Number.isInteger(Math.log2(earlier)) ? [rootAt(earlier), ...path] : [...path];
      const proof = { log_id: '', tree_size_1: earlier, tree_size_2: size, consistency_path };
      assert.ok(await theirs.verify_consistency_proof(rootAt(earlier), root, proof), `${earlier} in ${size}`);
      const other = await theirs.verify_consistency_proof(rootAt(size), root, proof);
      assert.ok(!other, `not ${earlier} in ${size}`);
    }
  }
});

test('the subtrees of every eighth level are stored', () => {
  const leaves = Array.from({ length: 600 }, (_, index) => leafHash(String(index)));
  const grown = grow(grow(EMPTY_TREE, leaves.slice(0, 250)).tree, leaves.slice(250));
  assert.deepEqual(
    grown.nodes.map(({ level, position }) => [level, position]),
    [
      [8, 0],
      [8, 1],
    ],
  );
  const whole: GrowingTree = grow(EMPTY_TREE, leaves.slice(256, 512)).tree;
  assert.deepEqual(grown.nodes[1]?.hash, treeRoot(whole));
});
