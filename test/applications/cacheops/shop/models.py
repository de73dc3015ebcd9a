from django.db import models


class Product(models.Model):
    shelf = models.IntegerField()
    price = models.IntegerField()
