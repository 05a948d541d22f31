#include "server/sieve/answer.h"

bool answer_makes_sense(const Tm__SieveAnswer *a, size_t files)
{
	for (size_t i = 0; i < a->n_mails; i++) {
		const Tm__SieveMail *m = a->mails[i];

		if (m->text == 0 || m->text > files || m->n_recipients == 0)
			return false;
	}
	for (size_t i = 0; i < a->n_withheld; i++)
		if (a->withheld[i]->n_recipients == 0)
			return false;
	for (size_t i = 0; i < a->n_stores; i++)
		if (a->stores[i]->text > files)
			return false;
	return true;
}
