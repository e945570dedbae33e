"""cvc5 checks a sample of the queries that Z3 has refuted in each proof, so that a bug of one solver proves nothing."""

from collections import Counter

import pytest
import z3

from logproof.checkers.prove.catalogue import proofs
from logproof.checkers.prove.logic import solving
from logproof.checkers.prove.proof import Share
from logproof.checkers.prove.symbolic import paths

SAMPLE_SIZE = 12
RESOURCES_MAX = 100_000
"""cvc5 counts its work, so that its answers don't depend on the machine."""


class Sample:
    """Keeps every n-th query, and doubles n whenever it has too many. So it covers a proof of any length evenly."""

    def __init__(self):
        self.queries = []
        self.seen = 0
        self.stride = 1

    def offer(self, solver, assumptions):
        if self.seen % self.stride == 0:
            query = z3.Solver(ctx=solver.ctx)
            query.add(*solver.assertions(), *assumptions)
            self.queries.append(query.sexpr())
        self.seen += 1
        if len(self.queries) == 2 * SAMPLE_SIZE:
            self.queries = self.queries[::2]
            self.stride *= 2


def refuted_queries(proof):
    sample = Sample()
    check = z3.Solver.check
    check_path = paths.check

    def check_and_offer(solver, *assumptions):
        result = check(solver, *assumptions)
        if result == z3.unsat:
            sample.offer(solver, assumptions)
        return result

    def check_path_and_offer(solver, conditions):
        is_possible = check_path(solver, conditions)
        if is_possible is False:
            sample.offer(solver, conditions)
        return is_possible

    solving.RESULTS.clear()
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(z3.Solver, "check", check_and_offer)
        patch.setattr(paths, "check", check_path_and_offer)
        result = proof.run(deep=False, share=Share(1, 7)) if proof.is_divisible else proof.run(deep=False)
    assert result.verdict == "holds"
    return sample.queries


def answer_of_cvc5(query):
    cvc5 = pytest.importorskip("cvc5", reason="needs the extra `dev`")
    solver = cvc5.Solver(cvc5.TermManager())
    solver.setOption("rlimit-per", str(RESOURCES_MAX))
    solver.setOption("enum-inst", "true")
    parser = cvc5.InputParser(solver)
    parser.setStringInput(cvc5.InputLanguage.SMT_LIB_2_6, f"(set-logic ALL) {query}", "query")
    while not (command := parser.nextCommand()).isNull():
        assert "error" not in command.invoke(solver, parser.getSymbolManager())
    return str(solver.checkSat()).split()[0]


def is_confirmed(answers):
    """With quantifiers, cvc5 answers unknown to most wrong claims. So it must refute most of the sample."""
    return answers["sat"] == 0 and answers["unsat"] > answers.total() / 2


@pytest.mark.deep
def test_cvc5_confirms_a_sample_of_each_proof():
    """All proofs are one case, since the release suite runs only the first case of a function."""
    usual = (proof for proof in proofs().values() if not proof.deep_only)
    answers = {proof.name: Counter(map(answer_of_cvc5, refuted_queries(proof))) for proof in usual}
    print(sum(answers.values(), Counter()))
    assert {name: counts for name, counts in answers.items() if not is_confirmed(counts)} == {}


def test_cvc5_confirms_a_proof_but_not_its_queries_without_their_assertions():
    queries = refuted_queries(proofs()["partition_log"])
    assert is_confirmed(Counter(map(answer_of_cvc5, queries)))
    declarations = [query.partition("(assert")[0] for query in queries]
    assert not is_confirmed(Counter(map(answer_of_cvc5, declarations)))
